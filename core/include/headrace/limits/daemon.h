// The limits of the registrations that a daemon stores.
#pragma once

#include <cstddef>

namespace headrace::limits {

// Each registration of a daemon has its own thread, so that a slow action delays no other.
inline constexpr std::size_t kKeptRegistrations = 256;
// The number and total size of one registration's settings. All registrations must fit one answer.
inline constexpr std::size_t kActionSettings = 64;
inline constexpr std::size_t kActionSettingBytes = 32 << 10;
// The events that wait for one action. One event always fits.
inline constexpr std::size_t kActionQueueBytes = 8 << 20;

// A file that holds a password or a webhook's URL. The longest access tokens have a few KiB.
inline constexpr std::size_t kSecretFileBytes = 32 << 10;

// Reloads of the configuration file.
inline constexpr std::size_t kReloadChanges = 1'000;    // Listed per answer. Others are counted.
inline constexpr std::size_t kReloadPathBytes = 4'096;  // The file's path, as PATH_MAX.
inline constexpr std::size_t kWaitingReloads = 16;      // Calls that wait for the current reload.

// The values of an event in a subject, a header, a URL or a body.
inline constexpr std::size_t kHeaderValueBytes = 500;  // Per value. Servers refuse long headers.
// The largest event fits as JSON, in base64.
inline constexpr std::size_t kFilledTextBytes = 128 << 20;

// Clients that read a durable registration through a daemon. Each reader holds one event in memory.
inline constexpr std::size_t kDurableReaders = 64;

}  // namespace headrace::limits
