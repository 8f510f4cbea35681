// Adds a job for the number on the command line, and prints its result.
#include <headrace/client.h>

#include <charconv>
#include <cstdint>
#include <iostream>
#include <string_view>

int main(int argc, char** argv) {
  const std::string_view text = argc == 2 ? argv[1] : "";
  std::int64_t number = 0;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), number);
  if (parsed.ec != std::errc{} || parsed.ptr != text.data() + text.size()) {
    std::cerr << "usage: producer NUMBER\n";
    return 2;
  }

  try {
    // A Client talks to one running node and does not join the cluster, which suits short programs.
    auto client = headrace::Client::connect({.endpoint = "tcp://127.0.0.1:7420"}).value();
    // add() returns when the job is on disk. From then on, the job runs even if this program exits.
    const auto id = client.add({.topic = "number.factor", .params = {{"number", number}}}).value();

    // wait() succeeds for every final state, so check which one the job reached.
    const auto job = client.wait(id).value();
    if (job.state != headrace::JobState::kSucceeded) {
      std::cerr << headrace::to_string(job.state) << ": " << job.error << '\n';
      return 1;
    }
    const auto factors = job.result.value().as<headrace::Value::Array>().value();
    std::cout << number << ':';
    for (const auto& factor : factors) std::cout << ' ' << factor.as_int().value();
    std::cout << '\n';
  } catch (const headrace::BadResult& error) {
    std::cerr << error.what() << '\n';
    return 1;
  }
}
