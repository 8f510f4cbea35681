// The rules for schedules of programs: whether two declarations come from one program, and whether
// a new schedule is an earlier one under another name. Pure functions.
//
// A program need not declare a schedule at each start, so a missing declaration proves no rename.
// A rename is therefore only noted in the old record, and declaring the old name again undoes it.
#pragma once

#include "core/call/schedule_calls.h"
#include "core/schedule/record.h"

namespace headrace::schedule {

// The file name in Declarer::source. Each release of a program may have another directory.
std::string_view program_file(std::string_view source);

// Whether the two would fire at the same times, apart from `first` and `last`.
bool has_same_times(const ScheduleDefinition& one, const ScheduleDefinition& other);
// Whether a worker has declared the schedule for a task. Workers remove their outdated schedules.
bool is_of_task(const Record& record);

// Whether `call` would take the schedule away from another program, or a share of its runs.
// `is_declared` says whether a running node other than the caller declares the schedule.
bool belongs_to_other_program(const Record& record, const call::ChangeSchedule& call,
                              bool is_declared);

// Whether the program of `newer` has declared the same work before, as `older`. Each scheduled
// function of the program counts, because only the program itself can run its jobs.
bool may_be_renamed(const Record& older, const Record& newer);

}  // namespace headrace::schedule
