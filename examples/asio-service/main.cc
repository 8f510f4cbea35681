// An order service on Asio's coroutines. One thread serves all orders, and never blocks.
#include <headrace/asio_task.h>
#include <headrace/typed.h>

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <iostream>

namespace hr = headrace;
using boost::asio::use_awaitable;
using namespace std::chrono_literals;

struct Order {
  std::string item;
  int count = 0;
};
constexpr auto headrace_fields(const Order*) {
  return std::tuple{hr::field("item", &Order::item), hr::field("count", &Order::count)};
}
constexpr hr::Task<Order, int> kPrice{"shop.price"}, kInvoice{"shop.invoice"};

// The handler of a task. While it waits for the price, the thread serves other work.
boost::asio::awaitable<int> invoice(hr::Node& node, Order order) {
  const auto spec = kPrice.bind(order);
  const auto job = co_await hr::asio::async_add(node, spec, use_awaitable);
  const auto price = co_await hr::asio::async_result(kPrice, job.value(), use_awaitable);
  co_return price.value() * order.count;
}

boost::asio::awaitable<void> serve(hr::Node& node, const hr::Subscription& orders) {
  for (int served = 0; served < 2; ++served) {
    const auto event = (co_await hr::asio::async_next(orders, use_awaitable)).value();
    const auto order = hr::unpack<Order>(event.params).value();
    const auto stock =
        co_await hr::asio::async_request(node, "shop.stock", event.params, use_awaitable);
    if (stock.value().params.get<int>("left").value() < order.count) {
      std::cout << order.item << ": sold out\n";
      continue;
    }
    const auto spec = kInvoice.bind(order);
    const auto job = co_await hr::asio::async_add(node, spec, use_awaitable);
    const auto total = co_await hr::asio::async_result(kInvoice, job.value(), 30s, use_awaitable);
    std::cout << order.item << ": " << total.value() << " cents\n";
  }
  (co_await hr::asio::async_close(node, 5s, use_awaitable)).value();
}

int main() try {
  auto node = hr::Node::open({.data = "data", .beacon = false}).value();
  const auto orders = node.subscribe("shop.order").value();

  // The warehouse, the worker and the customers could be other programs.
  const auto answer = [](const hr::Event& question) { question.reply({{"left", 5}}).value(); };
  const auto price = [](const Order&) { return 250; };
  const auto warehouse = node.on("shop.stock", answer).value();
  const auto worker = kPrice.consume(node, price).value();
  node.publish("shop.order", {{"item", "tea"}, {"count", 3}}).value();
  node.publish("shop.order", {{"item", "cups"}, {"count", 12}}).value();

  boost::asio::io_context io;
  const auto handler = [&node](Order order) { return invoice(node, std::move(order)); };
  const auto invoices = hr::asio::consume(kInvoice, node, io.get_executor(), handler).value();
  boost::asio::co_spawn(io, serve(node, orders), [](const std::exception_ptr& error) {
    if (error) std::rethrow_exception(error);
  });
  io.run();
} catch (const hr::BadResult& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
