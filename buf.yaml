version: v2
modules:
  - path: .
breaking:
  ignore_only:
    FIELD_NO_DELETE:
      - core/wire/call.proto # options of methods, which no message carries
