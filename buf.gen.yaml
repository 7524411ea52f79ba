version: v2
inputs:
  - directory: .
    exclude_paths: [core/wire/call.proto]
plugins:
  - local: ["go", "run", "google.golang.org/protobuf/cmd/protoc-gen-go@v1.36.12"]
    out: .
    opt: paths=source_relative
    exclude_types: [rowel.v1.call, rowel.v1.Call] # every command would load descriptor.proto for them
  - local: ["go", "run", "connectrpc.com/connect/cmd/protoc-gen-connect-go@v1.21.1"]
    out: .
    opt: paths=source_relative
  - local: ["go", "run", "./core/wire/manual"]
    out: .
    strategy: all
  - local: ["go", "run", "./core/internal/callgen"]
    out: .
    strategy: all
