#!/bin/sh
# stage.sh DIR: adds the harness, the workload and the plugins to DIR, which then lacks only the program rowel.
# Run it in the root of the source tree, after "make plugins".
set -eu
dir=$1 sources=test/gpu/testdata

mkdir -p "$dir/plugins"
for plugin in gpu heal idle infiniband kernel; do
	cp "bin/plugins/$plugin.wasm" "$dir/plugins"
done
go build -buildvcs=false -ldflags='-s -w' -o "$dir/test-gpu" ./test/gpu

# The stand-in only gives the linker the names. It is not shipped, so the workload loads the driver's library.
"${CC:-cc}" -Wall -Werror -shared -fPIC -Wl,-soname,libcuda.so.1 -o "$dir/libcuda.so" $sources/libcuda.c -ldl
"${CC:-cc}" -Wall -Werror -O2 -o "$dir/workload" $sources/workload.c "$dir/libcuda.so"
rm "$dir/libcuda.so"
