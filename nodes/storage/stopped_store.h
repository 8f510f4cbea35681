// Looks into the data directory of a store that does not run. Opens no node and changes no file.
// Any thread. The functions read the whole store.
#pragma once

#include <filesystem>
#include <set>

#include "core/store/store.h"
#include "headrace/error.h"
#include "headrace/ids.h"

namespace headrace::runtime {

// Whether no node has worked on the store. A start that has failed leaves such a store behind.
bool is_new_store(const Snapshot& rows);
// Also true if the directory has no store.
bool is_new_store(const std::filesystem::path& data);

// Whether the store or its replica has unfinished jobs, or durable events that are waiting or DEAD.
// Damage can hide such work, and therefore counts as work. kInUse: a node runs on the directory.
// kStore: the directory cannot be read.
Result<bool> holds_unfinished_work(const std::filesystem::path& data);

struct StoreHistory {
  bool has_retired = false;
  std::set<NodeId> met_stores{};
};
// Takes no hold on the directory, so that a node can start there meanwhile. The history is empty
// if the store cannot be read.
StoreHistory read_store_history(const std::filesystem::path& data);

}  // namespace headrace::runtime
