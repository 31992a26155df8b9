# Rules for the protobuf packages of this folder. messages/generate.sh and `make lint` apply them.
version: v2
modules:
  - path: proto
lint:
  # All of buf's standard rules and the rule that everything is commented, without exceptions. The
  # zero values of the contract's enums are real values (IDLE, OK); they carry the suffix
  # _UNSPECIFIED behind their name (…_IDLE_UNSPECIFIED) so that the rule about zero values holds.
  use:
    - STANDARD
    - COMMENT_ENUM
    - COMMENT_MESSAGE
    - COMMENT_ONEOF
    - COMMENT_RPC
    - COMMENT_SERVICE
breaking:
  # These rules protect both the binary and the JSON encoding, because a client may use either. JSON depends on the
  # names of fields and enum values.
  use:
    - WIRE_JSON
