// What CustomResourceDefinitions make, as people and manifests name it.
//
// Threads: any.
#pragma once

#include <string>
#include <vector>

#include "api/object.h"

namespace skiff::sdk {

// "widget", "widgets", "wd", "Widget", "widgets.example.com", "widgets.v1.example.com": as
// ResolveKind reads what every cluster has. In the version that the definition prefers, or the one
// that is named. Null: none of the definitions, which are established, makes it.
const api::ResourceInfo* FindCustomResource(const std::vector<api::ObjectPtr>& definitions,
                                            const std::string& written);
// Whether a definition that is still to come may make it: it says its group, which has a dot.
bool IsCustomName(const std::string& written);
// Whether a definition makes what is called so, in whichever of its versions, served or not.
bool Makes(const api::Object& definition, const std::string& written);
// As a manifest says it: "example.com/v1", "Widget".
const api::ResourceInfo* FindCustomKind(const std::vector<api::ObjectPtr>& definitions,
                                        const std::string& api_version, const std::string& kind);

}  // namespace skiff::sdk
