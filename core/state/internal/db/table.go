package db

import (
	"fmt"
	"iter"

	"github.com/hashicorp/go-memdb"
)

// table names a table of memdb. R is a pointer to its record.
type table[R any] string

// Get returns the record with a key, or nil.
func (t table[R]) Get(txn *memdb.Txn, key []byte) R { return t.GetBy(txn, indexID, key) }

// GetBy is get for a key of another index.
func (t table[R]) GetBy(txn *memdb.Txn, index string, key []byte) R {
	return asRecord[R](txn.First(string(t), index, key))
}

// First returns the record with the lowest key, or nil.
func (t table[R]) First(txn *memdb.Txn) R { return t.GetBy(txn, indexID+"_prefix", nil) }

// Last returns the record with the highest key that begins with prefix, or nil.
func (t table[R]) Last(txn *memdb.Txn, prefix []byte) R {
	return asRecord[R](txn.Last(string(t), indexID+"_prefix", prefix))
}

// All yields the records whose keys begin with prefix, in key order.
func (t table[R]) All(txn *memdb.Txn, prefix []byte) iter.Seq[R] {
	return t.AllBy(txn, indexID, prefix)
}

// AllBy is all for another index.
func (t table[R]) AllBy(txn *memdb.Txn, index string, prefix []byte) iter.Seq[R] {
	return iterate[R](func() (memdb.ResultIterator, error) { return txn.Get(string(t), index+"_prefix", prefix) })
}

// Reversed is all in descending order.
func (t table[R]) Reversed(txn *memdb.Txn, prefix []byte) iter.Seq[R] {
	return iterate[R](func() (memdb.ResultIterator, error) { return txn.GetReverse(string(t), indexID+"_prefix", prefix) })
}

// From yields the records whose keys are not below a key.
func (t table[R]) From(txn *memdb.Txn, key []byte) iter.Seq[R] {
	return iterate[R](func() (memdb.ResultIterator, error) { return txn.LowerBound(string(t), indexID, key) })
}

// List is all for a caller that changes the table meanwhile.
func (t table[R]) List(txn *memdb.Txn, prefix []byte) (records []R) {
	iterator, err := txn.Get(string(t), indexID+"_prefix", prefix)
	Must(err)
	for record := iterator.Next(); record != nil; record = iterator.Next() {
		records = append(records, record.(R))
	}
	return records
}

// Put adds or replaces a record, which must not change afterwards.
func (t table[R]) Put(txn *memdb.Txn, record R) { Must(txn.Insert(string(t), record)) }

// Remove deletes a record, which must exist.
func (t table[R]) Remove(txn *memdb.Txn, record R) { Must(txn.Delete(string(t), record)) }

// RemoveAll deletes the records whose keys begin with prefix.
func (t table[R]) RemoveAll(txn *memdb.Txn, prefix []byte) {
	_, err := txn.DeleteAll(string(t), indexID+"_prefix", prefix)
	Must(err)
}

// Replace gives the table the records that it has in another state.
func (t table[R]) Replace(txn, source *memdb.Txn) {
	t.RemoveAll(txn, nil)
	for record := range t.All(source, nil) {
		t.Put(txn, record)
	}
}

// AnyTable is a table of any type.
type AnyTable interface{ Untyped() table[any] }

// Untyped returns the table for code that handles every kind of record.
func (t table[R]) Untyped() table[any] { return table[any](t) }

func asRecord[R any](found any, err error) R {
	Must(err)
	record, _ := found.(R)
	return record
}

func iterate[R any](open func() (memdb.ResultIterator, error)) iter.Seq[R] {
	return func(yield func(R) bool) {
		iterator, err := open()
		Must(err)
		for record := iterator.Next(); record != nil && yield(record.(R)); {
			record = iterator.Next()
		}
	}
}

// Must panics if memdb refused a call, which only a defect in the schema explains.
func Must(err error) {
	if err != nil {
		panic(fmt.Sprintf("the state's database refused a call: %v", err))
	}
}
