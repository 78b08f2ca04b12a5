R"~(
CronJob  Starts a Job again and again, at the times you set. Its name may have at most 52 characters.
  spec  Which Job to start, and when.
  status  What runs now, and when the last Jobs started and succeeded. Written by the controller.
CronJobList  A list of CronJobs.
  items  The CronJobs in the list.
CronJobSpec  Which Job to start, and when.
  schedule  When to start: minute, hour, day of month, month and weekday. 30 4 * * 1 means Mondays at 4:30; @daily and the like work too.
  timeZone  Time zone of the schedule, such as Europe/Paris. If left out, that of the kube-controller-manager, often UTC.
  startingDeadlineSeconds  How many seconds late a Job may still start; after that the run is skipped. No limit if left out.
  concurrencyPolicy  What to do when the last Job still runs: start another (Allow), skip this run (Forbid), or stop the old one first (Replace). Allow if left out.
  suspend  True starts no more Jobs; those that run go on. A run missed meanwhile may start as soon as this is false again.
  jobTemplate  The Job to start each time.
  successfulJobsHistoryLimit  How many succeeded Jobs to keep, with their pods and logs. 3 if left out.
  failedJobsHistoryLimit  How many failed Jobs to keep, with their pods and logs. 1 if left out.
CronJobStatus  What runs now, and when the last Jobs started and succeeded. Written by the controller.
  active  The Jobs that run now.
  lastScheduleTime  The time for which the last Job was scheduled; it may have started a little later.
  lastSuccessfulTime  When a Job last finished with success.
Job  Runs pods until enough of them succeed, and tries again when they fail.
  spec  Which pods to run, how many must succeed, and what to do when they fail.
  status  How far the Job has come. Written by the controller.
JobCondition  One aspect of a Job's state.
  type  What the condition is about. SuccessCriteriaMet and FailureTarget tell the outcome while the last pods are still stopping.
  status  Whether the condition holds.
  lastProbeTime  When the condition was last checked.
  lastTransitionTime  When status last changed.
  reason  Why status is what it is, as one word that programs can test.
  message  Explanation for people.
JobList  A list of Jobs.
  items  The Jobs in the list.
JobSchedulingConfiguration  How the pods of a Job are scheduled as a group.
  schedulingPolicy  Whether the pods are scheduled one by one or together.
  schedulingConstraints  Placement constraints that apply to the whole group.
  disruptionMode  Whether the pods are disrupted one by one or together.
  resourceClaims  The ResourceClaims that the pods share.
JobSpec  Which pods to run, how many must succeed, and what to do when they fail.
  parallelism  How many pods may run at once. 1 if left out; 0 runs none.
  completions  How many pods must succeed. 1 if left out along with parallelism; if only this is left out, one success ends the Job once all pods have stopped.
  activeDeadlineSeconds  How many seconds the Job may take, with all retries, before its pods are stopped and it fails. No limit if left out.
  podFailurePolicy  Which pod failures to ignore and which to give up on at once. Needs restartPolicy: Never. If left out, each failure counts towards backoffLimit.
  successPolicy  Lets the Job succeed before all its indexes have. Only for completionMode Indexed; cannot be changed later.
  backoffLimit  How many failures to put up with before the whole Job fails. 6 if left out, or practically no limit if backoffLimitPerIndex is set.
  backoffLimitPerIndex  How many retries each index gets before it alone counts as failed. Only for completionMode Indexed with restartPolicy: Never.
  maxFailedIndexes  How many indexes may fail before the rest is stopped. If left out, all get their turn. Needs backoffLimitPerIndex.
  selector  Labels by which the Job finds its pods. Leave it out: the server makes up one that fits no other pods.
  manualSelector  True uses your own selector instead of a generated one. If other pods match it too, Jobs disturb each other. False if left out.
  template  The pods to run. restartPolicy must be Never or OnFailure. Cannot be changed once the Job runs.
  ttlSecondsAfterFinished  How many seconds after its end the Job is deleted, with its pods and logs. Kept if left out.
  completionMode  Indexed gives each pod a number in JOB_COMPLETION_INDEX, and each number must succeed once; NonIndexed only counts successes. NonIndexed if left out.
  suspend  True stops the Job's pods, or starts none, until it is false again. False if left out.
  podReplacementPolicy  Whether a new pod may start while the old one is still stopping, or only after. Failed, the latter, if podFailurePolicy is set; otherwise TerminatingOrFailed.
  managedBy  Hands the Job over to another controller, such as example.com/queue. Kubernetes runs it if left out. Cannot be changed later.
JobStatus  How far the Job has come. Written by the controller.
  conditions  Whether the Job is suspended, complete or failed.
  startTime  When the Job started, or last went on after a suspension.
  completionTime  When the Job succeeded. Missing if it failed.
  active  Pods that run or are about to, without those that are shutting down.
  succeeded  Pods that have succeeded.
  failed  Pods that have failed.
  terminating  Pods that are shutting down.
  completedIndexes  Indexes that have succeeded, such as 1,3-5,7.
  failedIndexes  Indexes that have failed for good, such as 1,3-5,7. Only with backoffLimitPerIndex.
  uncountedTerminatedPods  Pods that have ended but are not yet counted above. Of use only to the controller.
  ready  Active pods that are ready.
JobTemplateSpec  The Job that a CronJob starts each time.
  spec  Which pods to run, how many must succeed, and what to do when they fail.
PodFailurePolicy  Which pod failures to ignore and which to give up on at once.
  rules  Tried in order; the first that fits a failed pod decides. If none fits, the failure counts towards backoffLimit. At most 20.
PodFailurePolicyOnExitCodesRequirement  Fits a failed pod by the exit codes of its containers. Exit code 0 is never looked at.
  containerName  The container whose exit code to test. All of them if left out.
  operator  Whether the exit code must be among values, or must not be. With several containers, one that fits is enough.
  values  Exit codes in ascending order, each once, at most 255. 0 cannot stand here with In.
PodFailurePolicyOnPodConditionsPattern  Fits a failed pod by one of its conditions.
  type  The pod's condition to test. DisruptionTarget, for one, marks pods that were evicted or preempted.
  status  The status that the condition must have. True if left out.
PodFailurePolicyRule  What to do about pods that fail in a certain way. Set either onExitCodes or onPodConditions.
  action  FailJob ends the whole Job, FailIndex only this index (needs backoffLimitPerIndex), Ignore tries again without counting the failure, Count treats it as usual.
  onExitCodes  Fits pods by the exit codes of their containers.
  onPodConditions  Fits pods by their conditions; one that matches is enough. At most 20.
SuccessPolicy  When a Job counts as a success although not all indexes have succeeded.
  rules  As soon as one of them is met, the remaining pods are stopped and the Job succeeds. From 1 to 20.
SuccessPolicyRule  Which indexes must succeed, how many, or how many of which.
  succeededIndexes  Indexes that must succeed, such as 1,3-5,7. Any if left out.
  succeededCount  How many indexes must succeed, out of succeededIndexes if that is set. All of those if left out.
UncountedTerminatedPods  Pods that have ended but are not yet counted in the status. Of use only to the controller.
  succeeded  The metadata.uid of each such pod that succeeded.
  failed  The metadata.uid of each such pod that failed.
)~"
