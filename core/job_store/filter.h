// Filter: selects the jobs of a search. It is applied in three steps (standing, topic, contents),
// and each step needs more of the job to be read. A value for any thread.
#pragma once

#include "core/call/job/job_query.h"
#include "core/job_store/info.h"

namespace headrace::job {

class Filter final {
 public:
  static Result<Filter> make(JobFilter given, const JobQuery& query);  // Fails with kInvalid.

  const JobFilter& given() const { return given_; }
  const JobQuery& query() const { return query_; }
  const std::optional<JobId>& workflow() const { return workflow_; }
  bool counts() const { return query_.detail == JobQuery::Detail::kCount; }
  bool takes_unfinished() const;
  bool takes_waiting() const;  // QUEUED or DELAYED jobs.
  bool takes_ended(Kept kind) const;

  bool takes_standing(const Standing& job, const ViewContext& from) const;
  bool takes_topic(std::string_view topic) const {
    return !topics_ || (!topic.empty() && topics_->matches(topic));
  }
  bool asks_for_contents() const;
  bool takes_contents(const Job& job, const ViewContext& from) const;

 private:
  JobFilter given_;
  JobQuery query_;
  unsigned states_ = 0;  // One bit for each JobState.
  bool takes_missed_deadlines_ = false;
  std::optional<TopicPattern> topics_;
  Selector where_;
  std::optional<JobId> workflow_;  // The root that the tag names, if it is the tag of a workflow.
};

}  // namespace headrace::job
