package input

import (
	"hash/crc32"
	"reflect"
	"unsafe"
)

// Fingerprint returns a hash that changes when a policy could act differently on the input. A collision delays jobs
// until the next safety cycle.
//
// It covers every column, except those that change with time alone, which the safety cycle shows, and those that only
// record the last plan, which would make each plan trigger the next cycle. The policy's state is of the second kind.
func (b *Builder) Fingerprint() uint64 {
	p := b.Picture
	p.Jobs.Priority, p.Running.Priority, p.Nodes.Load, p.Usage.Used, p.Quotas.Used = nil, nil, nil, nil, nil
	p.Running.End = nil // the time limits take its place
	p.Promises.Job, p.Promises.At, p.Promises.End, p.Promises.Node = nil, nil, nil, nil
	p.Promises.Tasks, p.Promises.Gres = nil, nil
	hash := hashColumns(b.timeLimits, reflect.ValueOf(&p).Elem())
	for _, feed := range p.Data.Feeds() {
		hash = mix(mix(hash, feed.Version), uint64(feed.Updated))
	}
	return hash
}

// hashColumns adds the slices of integers in a struct, so that a new column needs no change here.
func hashColumns(hash uint64, v reflect.Value) uint64 {
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			hash = hashColumns(hash, v.Field(i))
		}
	case reflect.Slice:
		data := unsafe.Slice((*byte)(v.UnsafePointer()), v.Len()*int(v.Type().Elem().Size()))
		hash = mix(hash, uint64(v.Len())<<32|uint64(crc32.ChecksumIEEE(data)))
	}
	return hash
}

func mix(hash, value uint64) uint64 {
	hash = (hash ^ value) * 0x9e3779b97f4a7c15
	return hash ^ hash>>32
}
