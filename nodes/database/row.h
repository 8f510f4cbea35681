// Value types for a row of the outbox table and for its outcome in a relay.
#pragma once

#include <string>
#include <vector>

#include "nodes/database/item.h"

namespace headrace::database {

using Seq = std::int64_t;

// A number alone does not name a row, because the sequence may start again at any moment.
struct RowKey {
  Seq seq = 0;
  std::string stamp{};  // Digits that distinguish the row from a later one with the same number.
};

struct Row {
  RowKey key;
  Result<Item> item;
};

// The row's job, or all jobs of its workflow.
inline std::vector<const JobSpec*> jobs_of(const Row& row) {
  if (!row.item || std::holds_alternative<DurableEvent>(*row.item)) return {};
  if (const auto* job = std::get_if<JobSpec>(&*row.item)) return {job};
  std::vector<const JobSpec*> jobs;
  for (std::vector left{&std::get<Workflow>(*row.item)}; !left.empty();) {
    const Workflow& workflow = *left.back();
    left.pop_back();
    jobs.push_back(&workflow.job);
    if (workflow.on_error) jobs.push_back(&*workflow.on_error);
    for (const Workflow& part : workflow.parts) left.push_back(&part);
  }
  return jobs;
}

// A row that stays in the table, with the text for its column `error`.
struct RowError {
  RowKey key;
  std::string text;
};

// Rows that the relay is done with, and that are still PENDING in the table.
struct RowOutcomes {
  std::vector<RowKey> sent{};
  std::vector<RowError> dead{};        // The text is the reason.
  std::vector<RowError> duplicates{};  // The text is the ID of the job that holds the unique key.

  std::size_t size() const { return sent.size() + dead.size() + duplicates.size(); }
  std::vector<RowKey> keys() const {
    auto all = sent;
    for (const RowError& one : dead) all.push_back(one.key);
    for (const RowError& one : duplicates) all.push_back(one.key);
    return all;
  }
};

}  // namespace headrace::database
