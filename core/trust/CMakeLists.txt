file(GLOB sources CONFIGURE_DEPENDS *.cc)
headrace_part(trust SOURCES ${sources} DEPENDS base wire topic PRIVATE_LIBRARIES PkgConfig::libsodium)
