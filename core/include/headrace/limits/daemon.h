// The limits of the registrations that a daemon stores.
#pragma once

#include <cstddef>

namespace headrace::limits {
// clang-format off

// Registrations that a daemon keeps, each with an action.
inline constexpr std::size_t kKeptRegistrations = 256;      // each has a thread of its own, so that a slow one holds up no other
inline constexpr std::size_t kActionSettings = 64;          // of one of them
inline constexpr std::size_t kActionSettingBytes = 32 << 10;  // all of these: a list of all registrations fits an answer
inline constexpr std::size_t kActionQueueBytes = 8 << 20;   // events that wait for one action; one always fits

// A file that holds a password or a webhook's URL. The longest access tokens have a few KiB.
inline constexpr std::size_t kSecretFileBytes = 32 << 10;

// Reloads of the configuration file.
inline constexpr std::size_t kReloadChanges = 1'000;   // listed in one answer; the others are counted
inline constexpr std::size_t kReloadPathBytes = 4'096; // the path of the file, as PATH_MAX
inline constexpr std::size_t kWaitingReloads = 16;     // calls that wait for the reload in progress

// The values of an event in a subject, a header, a URL or a body.
inline constexpr std::size_t kHeaderValueBytes = 500;       // one value in a header; servers refuse long headers
inline constexpr std::size_t kFilledTextBytes = 128 << 20;  // the largest event fits as JSON, in base64

// Clients that read a durable registration through a daemon. Each reader holds one event in memory.
inline constexpr std::size_t kDurableReaders = 64;

// clang-format on
}  // namespace headrace::limits
