#include "client/commit_in_steps.h"

#include <algorithm>
#include <map>
#include <memory>
#include <tuple>

#include "api/errors.h"

namespace skiff::client {
namespace {

constexpr size_t kMostObjectsPerStep = 64;

struct SteppedCommit {
  Client* client;
  Executor* executor;
  std::vector<Write> writes;
  StepsOptions options;
  StepsDone done;
  std::vector<std::vector<size_t>> groups;  // Indexes of the writes of each object.
  size_t next_group = 0;
  size_t groups_per_step = kMostObjectsPerStep;
  WriteResult written;
};

std::vector<std::vector<size_t>> GroupWritesByObject(const std::vector<Write>& writes, int last) {
  std::vector<std::vector<size_t>> groups(writes.size() + 1);
  std::map<std::tuple<const api::ResourceInfo*, std::string, std::string>, size_t> places;
  const auto object_of = [](const Write& write) {
    return std::tuple(write.resource, write.name_space, write.name);
  };
  for (size_t i = 0; i < writes.size(); ++i) places[object_of(writes[i])] = i;
  if (last >= 0) places[object_of(writes.at(last))] = writes.size();
  for (size_t i = 0; i < writes.size(); ++i) {
    groups[writes[i].name.empty() ? i : places[object_of(writes[i])]].push_back(i);
  }
  std::erase_if(groups, [](const auto& group) { return group.empty(); });
  return groups;
}

void CommitNextStep(const std::shared_ptr<SteppedCommit>& commit) {
  const size_t count =
      std::min(commit->groups_per_step, commit->groups.size() - commit->next_group);
  if (count == 0) return std::move(commit->done)(absl::OkStatus(), std::move(commit->written));
  std::vector<size_t> indexes;
  std::vector<Write> step;
  for (size_t group = commit->next_group; group < commit->next_group + count; ++group) {
    for (const size_t index : commit->groups[group]) {
      indexes.push_back(index);
      step.push_back(CopyOfWrite(commit->writes[index]));
    }
  }
  commit->client->Commit(
      std::move(step), commit->executor,
      [commit, count, indexes = std::move(indexes)](absl::StatusOr<WriteResult> result) {
        if (commit->options.wanted && !commit->options.wanted()) return;
        if (result.ok()) {
          commit->next_group += count;
          commit->written.revision = result->revision;
          for (size_t i = 0; i < indexes.size(); ++i) {
            commit->written.objects[indexes[i]] = std::move(result->objects.at(i));
          }
        } else if (count > 1 && IsTooLarge(result.status())) {
          commit->groups_per_step = count / 2;
        } else {
          return std::move(commit->done)(result.status(), std::move(commit->written));
        }
        CommitNextStep(commit);
      });
}

}  // namespace

bool IsTooLarge(const absl::Status& status) {
  return absl::IsInvalidArgument(status) && api::ToMetaStatus(status).code() == 413;
}

Write CopyOfWrite(const Write& write) {
  api::MessagePtr object;
  if (write.object != nullptr) {
    object.reset(write.object->New());
    object->CopyFrom(*write.object);
  }
  return {write.verb,
          write.resource,
          write.name_space,
          write.name,
          write.subresource,
          std::move(object),
          write.uid,
          write.if_revision,
          write.grace_period_seconds,
          write.propagation_policy,
          write.admitted,
          write.manager,
          write.user};
}

void CommitInSteps(Client* client, Executor* executor, std::vector<Write> writes,
                   StepsOptions options, StepsDone done) {
  const auto commit = std::make_shared<SteppedCommit>(
      SteppedCommit{client, executor, std::move(writes), std::move(options), std::move(done)});
  commit->groups = GroupWritesByObject(commit->writes, commit->options.last_write);
  commit->written.objects.resize(commit->writes.size());
  CommitNextStep(commit);
}

}  // namespace skiff::client
