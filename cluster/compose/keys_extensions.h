// The rows of the table of keys for Keelson's own keys, which begin with "x-".
#pragma once

#include "cluster/compose/keys_parts.h"

namespace keelson::compose {

inline constexpr Key kRouteFields[] = {
    Key{"host"}.Help("The domain name, or a wildcard such as *.example.com."),
    Key{"path"}.Help("The prefix of the paths that lead to the service."),
    Key{"port", kInteger}.Between(1, 65535).Help("The container's port."),
    Key{"redirect"}.Help("The name or URL to which the route redirects, instead of a port."),
    Key{"protocol"}.OneOf("https|http|grpc"),
    Key{"strip_path", kSwitch}.Help("Removes the prefix before the container gets the request."),
    Key{"allow", kTexts}.Help("The addresses and ranges that may connect."),
    Key{"basic_auth", kTexts}.Help("The users, as NAME:HASH."),
};
inline constexpr Key kRoutesKey =
    Key{"x-ports", kAny}
        .With(kRouteFields)
        .Or(kText)
        .Repeated()
        .Help("Publishes the service under a domain name, with a certificate.");

inline constexpr Key kCanaryFields[] = {
    Key{"share", kSize}.Help("The percentage of the requests that the new release gets."),
    Key{"duration", kTime}.Help("How long the new release is observed."),
    Key{"tolerance", kSize}.Help("The percentage of additional errors that is accepted."),
};
inline constexpr Key kCanaryKey =
    Key{"x-canary", kAny}
        .With(kCanaryFields)
        .Or(kSwitch)
        .Help("Sends a share of the requests to a new release before the rollout continues.");

inline constexpr Key kScheduleFields[] = {
    Key{"cron"}.Help("The due times, in the syntax of cron."),
    Key{"timezone"}.Help("The time zone, such as Europe/Berlin."),
    Key{"timeout", kTime}.Help("How long a run may take."),
};
inline constexpr Key kScheduleKey = Key{"x-schedule", kAny}
                                        .With(kScheduleFields)
                                        .Or(kText)
                                        .Help("Runs the service as a scheduled job.");

inline constexpr Key kListingFields[] = {
    {"name"}, Key{"port", kInteger}.Between(1, 65535), {"tags", kTexts}, {"meta", kPairs}};
inline constexpr Key kListingKey =
    Key{"x-service", kAny}
        .With(kListingFields)
        .Or(kText)
        .Help("Sets the name, port, tags and metadata in the registry.");

inline constexpr Key kPlacementFields[] = {
    Key{"with", kTexts}.Help("The services on whose host this one runs."),
    Key{"apart", kTexts}.Help("The services whose hosts this one avoids."),
};
inline constexpr Key kNeighboursKey =
    Key{"x-placement", kAny}
        .With(kPlacementFields)
        .Help("Places the service with, or apart from, other services.");

inline constexpr Key kTemplateFields[] = {
    Key{"check", kWords}.Help("The command that checks a new file, which it names as {}."),
    Key{"reload", kWords}.Help("The command that runs after the file has changed."),
    Key{"signal"}.Help("The signal that the container gets after the file has changed."),
};
inline constexpr Key kTemplateKey =
    Key{"x-template", kAny}
        .With(kTemplateFields)
        .Or(kSwitch)
        .Help("Renders the config from keys and the registry, and keeps it current.");

inline constexpr Key kRetentionFields[] = {{"last", kInteger},    {"hourly", kInteger},
                                           {"daily", kInteger},   {"weekly", kInteger},
                                           {"monthly", kInteger}, {"yearly", kInteger}};
inline constexpr Key kBackupTargetKey = Key{"target"}.Help("The name of a backup target.");
inline constexpr Key kBackupScheduleKey = Key{"schedule"}.Help("When backups are made.");
inline constexpr Key kRetentionKey =
    Key{"keep", kAny}.With(kRetentionFields).Or(kInteger).Help("How many backups are kept.");
inline constexpr Key kMaxPauseKey =
    Key{"max_pause", kTime}.Help("How long the method snapshot may pause the containers.");

inline constexpr Key kVolumeBackupFields[] = {
    kBackupTargetKey,
    kBackupScheduleKey,
    kRetentionKey,
    Key{"method"}.OneOf("snapshot|dump|stop"),
    kMaxPauseKey,
    Key{"service"}.Help("The service that runs the commands."),
    Key{"dump", kWords}.Help("The command that prints the data."),
    Key{"load", kWords}.Help("The command that reads such a dump."),
    Key{"check", kWords}.Help("The command that verifies restored data in a drill."),
};
inline constexpr Key kVolumeBackupKey =
    Key{"x-backup", kAny}
        .With(kVolumeBackupFields)
        .Or(kSwitch)
        .Help("Sets the target, schedule and method of the volume's backups.");

inline constexpr Key kApplicationBackupFields[] = {
    kBackupTargetKey,
    kBackupScheduleKey,
    kRetentionKey,
    Key{"method"}.OneOf("snapshot|stop"),
    kMaxPauseKey,
    Key{"drill"}.Help("When a backup is restored as a test."),
    Key{"volumes", kNamed}
        .With(kVolumeBackupFields)
        .Or(kSwitch)
        .Help("The settings of single volumes and paths."),
};
inline constexpr Key kApplicationBackupKey =
    Key{"x-backup", kAny}
        .With(kApplicationBackupFields)
        .Or(kSwitch)
        .Help("Sets the target, schedule and method of the application's backups.");

inline constexpr Key kEphemeralKey = Key{"x-ephemeral", kSwitch}.Help(
    "Marks data that may be lost, so that its service can fail over.");
inline constexpr Key kMirrorSizeKey =
    Key{"x-size", kSize}.Help("Sets the size of mirrored volumes.");

}  // namespace keelson::compose
