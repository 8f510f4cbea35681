# Credit that is unused for two periods ends the session, though its sender answers.
mistake(core/flow/window_receiver.cc [[
  sender->account.unanswered = 0;]] "")
mistake(core/flow/window_refill.cc [[
  const bool asked = account.ask > account.burned || may_waste_credit(sender);]] [[
  const bool asked = another_is_short(sender) && account.reserve() > 0;]])
