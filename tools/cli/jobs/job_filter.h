// How commands name jobs: by an id or a part of it, or by the options of a filter; and how they tell of many.
#pragma once

#include "nodes/control/fan_out_calls.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"

namespace headrace::cli {

void declare_filter(Options& options);
bool narrows(const Options& options);  // some of these were given
Result<JobFilter> filter_of(const Options& options);
// Sets the filter's states from lists such as "queued,active" or "failed". kInvalid.
Result<void> read_states(const std::vector<std::string>& lists, JobFilter& filter);

// Before a node is reached. kInvalid.
Result<void> check_id_part(const std::string& text);
// kNotFound; kInvalid if several jobs begin or end so.
Result<JobId> resolve_id(const Client& client, const std::string& text);
Result<JobId> resolve_id(control::FanOut& nodes, const std::string& text);

// For all searches and changes of one command. The default timeout is that of JobControl.
control::FanOut job_fan_out(const Client& client, Millis timeout = Millis{30'000});

// On a terminal it asks, elsewhere it wants --yes. Nothing: go on; else the exit code.
std::optional<int> confirm(const Options& options, const std::string& deed);

// On standard error.
void tell_away(const std::vector<OwnerInfo>& away);
// If `partial` is true, says that other owner nodes were not searched in full.
void tell_partial(bool partial);
// Prints hints about likely slips in a filter that has selected no job.
void explain_no_match(Client& client, const JobFilter& filter);
// If `with_ids` is true, the key "ids" is present even without new jobs.
Json tally_json(const JobTally& tally, bool with_ids);
// `done`: "stopped"; empty for a count. The exit code, which is a failure if some were refused or out of reach.
int tell_tally(const Options& options, const Result<JobTally>& tally, std::string_view done);

}  // namespace headrace::cli
