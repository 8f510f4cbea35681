// SmtpTalk: records a mail server's replies while libcurl talks to the server. libcurl itself
// reports only the last status, without the reply's text or the refused recipients. A reply may
// have several lines, which arrive one by one or together. The class does no I/O.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace headrace::daemon {

class SmtpTalk final {
 public:
  struct Answer {
    unsigned status = 0;  // 0 if there is no reply.
    std::string text{};   // The status and the joined lines. A long text is truncated.
  };

  void sent(std::string_view command);
  void received(std::string_view lines);

  // The reply to the latest command other than QUIT, which libcurl sends after a refusal.
  const Answer& last() const { return last_; }
  // The replies to the RCPT commands, in order.
  const std::vector<Answer>& recipients() const { return recipients_; }

 private:
  void take(std::string_view line);

  Answer last_;
  bool whole_ = true;  // The next line begins a new reply.
  bool recipient_ = false;
  bool quitting_ = false;
  std::vector<Answer> recipients_;
};

}  // namespace headrace::daemon
