package logstore

import bolt "go.etcd.io/bbolt"

// This file is the way of an entry through the store: to the write-ahead log, and with
// many others to the bbolt file. Whoever calls has the turn.

// append makes records durable that continue the log: in the write-ahead log, or in the
// bbolt file if they are larger than all of that.
func (s *store) append(first uint64, records [][]byte) error {
	if s.wal == nil {
		return s.appendSettled(first, records)
	}
	batch := s.wal.header.batch(first, records)
	if !s.wal.fits(len(batch)) {
		if err := s.settle(); err != nil {
			return err
		}
		if len(batch) > walCapacity {
			return s.appendSettled(first, records)
		}
		batch = s.wal.header.batch(first, records) // of the new round
	}
	if err := s.wal.append(first, batch); err != nil {
		return err
	}
	s.extend(first, records, true)
	return nil
}

func (s *store) appendSettled(first uint64, records [][]byte) error {
	if err := s.put(first, records); err != nil {
		return err
	}
	s.extend(first, records, false)
	return nil
}

// extend notes that the log goes on with records.
func (s *store) extend(first uint64, records [][]byte, ahead bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.first == 0 {
		s.first = first
	}
	s.last = first + uint64(len(records)) - 1
	if ahead {
		s.ahead = append(s.ahead, records...)
	}
}

// settle moves what the write-ahead log holds to the bbolt file. After a write that
// failed it does nothing: what was acknowledged is still where it was.
func (s *store) settle() error {
	if s.wal == nil || s.wal.first == 0 || s.failed {
		return nil
	}
	s.mu.Lock()
	first, records := s.last+1-uint64(len(s.ahead)), s.ahead
	s.mu.Unlock()
	if err := s.put(first, records); err != nil {
		return err
	}
	s.mu.Lock()
	s.ahead = nil
	s.mu.Unlock()
	return s.wal.restart()
}

// settleUpTo settles the log if the write-ahead log holds the entry at index or one
// before it: a crash must not bring back from there what is removed from the bbolt file.
func (s *store) settleUpTo(index uint64) error {
	s.turn <- struct{}{}
	defer func() { <-s.turn }()
	if s.wal == nil || s.wal.first > index {
		return nil
	}
	err := s.settle()
	s.failed = s.failed || err != nil
	return err
}

// put writes records to the bbolt file, all or none.
func (s *store) put(first uint64, records [][]byte) error {
	return guard(func() error {
		return s.db.Update(func(tx *bolt.Tx) error {
			b := s.logBucket(tx)
			b.FillPercent = 1.0 // keys only grow: a page is never inserted into
			for i, record := range records {
				if err := b.Put(logKey(first+uint64(i)), record); err != nil {
					return err
				}
			}
			return nil
		})
	})
}
