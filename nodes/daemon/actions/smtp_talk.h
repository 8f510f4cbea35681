// SmtpTalk: what a mail server answered, read along while libcurl talks to it, which itself tells
// the last status only: neither its words nor which recipients were refused.
//
// Plain state. A reply may have several lines, which arrive one by one or together.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace headrace::daemon {

class SmtpTalk final {
 public:
  struct Answer {
    unsigned status = 0;  // 0: none
    std::string text{};   // with the status, its lines joined; cut if it is long
  };

  void sent(std::string_view command);
  void received(std::string_view lines);

  // To the latest command but QUIT, by which libcurl leaves a server that refused.
  const Answer& last() const { return last_; }
  // To each recipient that was named, in that order.
  const std::vector<Answer>& recipients() const { return recipients_; }

 private:
  void take(std::string_view line);

  Answer last_;
  bool whole_ = true;  // the next line begins another reply
  bool recipient_ = false;
  bool quitting_ = false;
  std::vector<Answer> recipients_;
};

}  // namespace headrace::daemon
