cmake_minimum_required(VERSION 3.25)
project(factors LANGUAGES CXX)

find_package(headrace REQUIRED)

# The targets also set the include path and select C++20.
add_executable(worker worker/main.cc factors.cc)
target_link_libraries(worker PRIVATE headrace::node)

add_executable(producer producer/main.cc)
target_link_libraries(producer PRIVATE headrace::client)
