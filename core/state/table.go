package state

import (
	"iter"

	"github.com/hashicorp/go-memdb"
)

// table names a table of memdb. R is a pointer to its record.
type table[R any] string

// get returns the record with a key, or nil.
func (t table[R]) get(txn *memdb.Txn, key []byte) R { return t.getBy(txn, indexID, key) }

// getBy is get for a key of another index.
func (t table[R]) getBy(txn *memdb.Txn, index string, key []byte) R {
	return asRecord[R](txn.First(string(t), index, key))
}

// first returns the record with the lowest key, or nil.
func (t table[R]) first(txn *memdb.Txn) R { return t.getBy(txn, indexID+"_prefix", nil) }

// last returns the record with the highest key that begins with prefix, or nil.
func (t table[R]) last(txn *memdb.Txn, prefix []byte) R {
	return asRecord[R](txn.Last(string(t), indexID+"_prefix", prefix))
}

// all yields the records whose keys begin with prefix, in key order.
func (t table[R]) all(txn *memdb.Txn, prefix []byte) iter.Seq[R] {
	return t.allBy(txn, indexID, prefix)
}

// allBy is all for another index.
func (t table[R]) allBy(txn *memdb.Txn, index string, prefix []byte) iter.Seq[R] {
	return iterate[R](func() (memdb.ResultIterator, error) { return txn.Get(string(t), index+"_prefix", prefix) })
}

// reversed is all in descending order.
func (t table[R]) reversed(txn *memdb.Txn, prefix []byte) iter.Seq[R] {
	return iterate[R](func() (memdb.ResultIterator, error) { return txn.GetReverse(string(t), indexID+"_prefix", prefix) })
}

// from yields the records whose keys are not below a key.
func (t table[R]) from(txn *memdb.Txn, key []byte) iter.Seq[R] {
	return iterate[R](func() (memdb.ResultIterator, error) { return txn.LowerBound(string(t), indexID, key) })
}

// list is all for a caller that changes the table meanwhile.
func (t table[R]) list(txn *memdb.Txn, prefix []byte) (records []R) {
	iterator, err := txn.Get(string(t), indexID+"_prefix", prefix)
	must(err)
	for record := iterator.Next(); record != nil; record = iterator.Next() {
		records = append(records, record.(R))
	}
	return records
}

// put adds or replaces a record, which must not change afterwards.
func (t table[R]) put(txn *memdb.Txn, record R) { must(txn.Insert(string(t), record)) }

// remove deletes a record, which must exist.
func (t table[R]) remove(txn *memdb.Txn, record R) { must(txn.Delete(string(t), record)) }

// removeAll deletes the records whose keys begin with prefix.
func (t table[R]) removeAll(txn *memdb.Txn, prefix []byte) {
	_, err := txn.DeleteAll(string(t), indexID+"_prefix", prefix)
	must(err)
}

// replace gives the table the records that it has in another state.
func (t table[R]) replace(txn, source *memdb.Txn) {
	t.removeAll(txn, nil)
	for record := range t.all(source, nil) {
		t.put(txn, record)
	}
}

// anyTable is a table of any type.
type anyTable interface{ Untyped() table[any] }

// Untyped returns the table for code that handles every kind of record.
func (t table[R]) Untyped() table[any] { return table[any](t) }

func asRecord[R any](found any, err error) R {
	must(err)
	record, _ := found.(R)
	return record
}

func iterate[R any](open func() (memdb.ResultIterator, error)) iter.Seq[R] {
	return func(yield func(R) bool) {
		iterator, err := open()
		must(err)
		for record := iterator.Next(); record != nil && yield(record.(R)); {
			record = iterator.Next()
		}
	}
}
