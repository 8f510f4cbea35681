# Five real daemons in network namespaces; each test makes its own and removes it. Needs root and the
# Python package of tools/setup; says why if it is skipped.
if(NOT TARGET headrace_cli OR HEADRACE_SANITIZE)
  return()
endif()
function(headrace_network_checks script)
  foreach(check ${ARGN})
    headrace_add_test(netns_${check} NEEDS headrace_cli LABELS netns ${labels_${check}} COST 40
                      COMMAND ${PROJECT_SOURCE_DIR}/tests/fault/run ${CMAKE_CURRENT_SOURCE_DIR}/${script} ${check})
  endforeach()
endfunction()

headrace_network_checks(netns.py partition one_way loss delay slow interface killed seed stopped_4_s stopped_60_s)

# Secure clusters.
set(labels_altered seeded)
headrace_network_checks(joining.py pairing second_machine outsiders plain_listeners)
headrace_network_checks(under_load.py revocation upgrade)
headrace_network_checks(authority.py lost_authority)
headrace_network_checks(tampering.py plain_recording secure_recording altered stalled)

# A replica set on a network that fails.
headrace_network_checks(replicas.py replica_link replica_partition replica_ports)

# Leaves behind a NAT and a firewall.
headrace_network_checks(leaves.py leaf_nat_plain leaf_nat_secure leaf_blocked_port)

# A link with a long round trip.
headrace_network_checks(far_away.py far_away_events far_away_plain far_away_secure)

# Machines with a cable and Wi-Fi.
headrace_network_checks(two_networks.py sensor_networks one_event pulled_cable)
