#include <headrace/node.h>

headrace::Result<headrace::Node> open_node() { return headrace::Node::open({.name = "within"}); }
