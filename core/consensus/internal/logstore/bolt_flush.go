package logstore

import bolt "go.etcd.io/bbolt"

// append durably adds records to the WAL, flushing it first if it is full. A batch larger than the WAL goes
// directly to bbolt. The caller holds writeLock.
func (s *boltStore) append(first uint64, records [][]byte) error {
	if s.wal == nil {
		return s.appendToBolt(first, records)
	}
	batch := s.wal.header.encodeBatch(s.wal.buffer, first, records)
	if !s.wal.fits(len(batch)) {
		if err := s.flush(); err != nil {
			return err
		}
		if len(batch) > walCapacity {
			return s.appendToBolt(first, records)
		}
		batch = s.wal.header.encodeBatch(batch, first, records) // the flush changed the salt
	}
	if err := s.wal.append(first, batch); err != nil {
		return err
	}
	s.extend(first, records, true)
	return nil
}

func (s *boltStore) appendToBolt(first uint64, records [][]byte) error {
	if err := s.put(first, records); err != nil {
		return err
	}
	s.extend(first, records, false)
	return nil
}

// extend updates the in-memory state after an append.
func (s *boltStore) extend(first uint64, records [][]byte, unflushed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.first == 0 {
		s.first = first
	}
	s.last = first + uint64(len(records)) - 1
	if unflushed {
		s.unflushed = append(s.unflushed, records...)
	}
}

// flush moves the WAL's records to bbolt and resets the WAL. After a failed write it does nothing, which leaves
// acknowledged entries in the WAL. The caller holds writeLock.
func (s *boltStore) flush() error {
	if s.wal == nil || s.wal.first == 0 || s.failed {
		return nil
	}
	s.mu.Lock()
	first, records := s.last+1-uint64(len(s.unflushed)), s.unflushed
	s.mu.Unlock()
	if err := s.put(first, records); err != nil {
		return err
	}
	s.mu.Lock()
	s.unflushed = nil
	s.mu.Unlock()
	return s.wal.reset()
}

// flushThrough flushes the WAL if it has an entry at or before index. Otherwise replay after a crash would restore
// entries that were deleted from bbolt.
func (s *boltStore) flushThrough(index uint64) error {
	s.writeLock <- struct{}{}
	defer func() { <-s.writeLock }()
	if s.wal == nil || s.wal.first > index {
		return nil
	}
	err := s.flush()
	s.failed = s.failed || err != nil
	return err
}

// put writes records to bbolt in one transaction.
func (s *boltStore) put(first uint64, records [][]byte) error {
	return s.update(func(tx *bolt.Tx) error {
		b := s.logBucket(tx)
		b.FillPercent = 1.0 // keys only increase, so pages need no spare room
		for i, record := range records {
			if err := b.Put(logKey(first+uint64(i)), record); err != nil {
				return err
			}
		}
		return nil
	})
}
