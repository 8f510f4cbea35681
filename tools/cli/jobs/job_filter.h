// How commands select jobs, by whole or partial ID or by filter, and how they print counts.
#pragma once

#include "nodes/control/fan_out_calls.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"

namespace headrace::cli {

void declare_filter(Options& options);
bool narrows(const Options& options);  // Whether any filter option was given.
Result<JobFilter> filter_of(const Options& options);
// Reads a time in UTC, or an age such as 2h. kInvalid.
Result<WallTime> time_or_age(const std::string& text);
// Sets the filter's states from lists such as "queued,active" or "failed". kInvalid.
Result<void> read_states(const std::vector<std::string>& lists, JobFilter& filter);

// Checks the syntax of a whole or partial ID, without a node. kInvalid.
Result<void> check_id_part(const std::string& text);
// Completes the start or the end of an ID. kNotFound: no job matches. kInvalid: several match.
Result<JobId> resolve_id(const Client& client, const std::string& text);
Result<JobId> resolve_id(control::FanOut& nodes, const std::string& text);

// For all searches of one command. The default timeout is that of JobControl.
control::FanOut job_fan_out(const Client& client, Millis timeout = Millis{30'000});

// Lists the offline owner nodes on standard error.
void tell_away(const std::vector<OwnerInfo>& away);
// If `partial` is true, says that other owner nodes were not searched in full.
void tell_partial(bool partial);
// Prints hints about likely mistakes in a filter that has selected no job.
void explain_no_match(Client& client, const JobFilter& filter);
// If `with_ids` is true, the key "ids" is present even without new jobs.
Json tally_json(const JobTally& tally, bool with_ids);
// Prints the counts. `done` is a word such as "stopped", or empty for `job count`. Returns the exit
// code, which is a failure if a job was refused or an owner node was offline.
int tell_tally(const Options& options, const Result<JobTally>& tally, std::string_view done);
// Like resolve_id(). With `latest`, returns the newest copy that retries have made of the job.
Result<JobId> resolve_copy(Client& client, const std::string& text, bool latest);

}  // namespace headrace::cli
