// Factors numbers, until you press Ctrl-C.
#include <headrace/node.h>

#include <cstdint>
#include <iostream>

#include "../factors.h"

namespace {

// A job can run again after a crash. That is harmless here, because the handler changes nothing.
headrace::JobOutcome factor(headrace::RunningJob& job) {
  const auto number = job.params().get<std::uint32_t>("number");
  // No retry can repair a bad parameter, so return cancel() instead of fail().
  if (!number) return headrace::JobOutcome::cancel(number.error().message);
  const auto factors = prime_factors(*number);
  return headrace::JobOutcome::ok(headrace::Value::Array(factors.begin(), factors.end()));
}

}  // namespace

int main() {
  try {
    // Each call returns a Result, whose value() throws BadResult if the call failed.
    auto node = headrace::Node::open({.join = {"tcp://127.0.0.1:7420"}}).value();
    // Keep the Consumer, because its destructor stops the worker.
    const auto consumer = node.consume("number.factor", factor, {.parallel = 4}).value();
    std::cout << "waiting for jobs\n";
    node.run().value();
    node.close().value();  // Gives running jobs 5 s to finish.
  } catch (const headrace::BadResult& error) {
    std::cerr << error.what() << '\n';
    return 1;
  }
}
