// Describes containers, volumes and processes with the fields that Docker Compose prints.
#pragma once

#include <optional>
#include <string>

#include "cluster/control/containers/stats.h"
#include "cluster/control/volumes/volumes.h"
#include "kvctl/compose/records.h"
#include "kvctl/output/writer.h"

namespace keelson::kvctl {

// With `shorten`, long fields are cut as Compose cuts them.
Record ContainerRecord(const control::Container& container, bool shorten, absl::Time now);
RecordLayout ContainerLayout();

// As in `docker stats`, a value that is unknown is "--".
Record UsageRecord(const control::MeasuredContainer& measured, bool shorten);
RecordLayout UsageLayout();

Record VolumeRecord(const control::VolumeCopy& copy,
                    const std::optional<model::ApplicationSpec>& application);

// Adds a row to `answer` and an object to `objects` for each process.
void AddProcesses(const control::Container& container, const api::ProcessTable& table,
                  Answer* answer, JsonValue* objects);

// Returns the first twelve digits of the id of a container or an image.
std::string ShortId(const std::string& id);

}  // namespace keelson::kvctl
