package history

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// No pattern finds every secret, so the environments for reruns expire. They have a bucket of their own, which neither a
// backup nor another controller reads. Release 0.6.0 stored them in bucketScripts, where they stay until they are purged.
var bucketReruns = []byte("reruns") // job key -> hash of its RerunEnvironment, its end in Unix seconds

// linkRerun gives a text to a job, in place of an earlier one.
func linkRerun(tx *bolt.Tx, job *core.Job, hash []byte) error {
	if err := useText(tx, hash); err != nil {
		return err
	}
	if _, err := dropRerun(tx, keyOf(job)); err != nil {
		return err
	}
	return tx.Bucket(bucketReruns).Put(keyOf(job), binary.BigEndian.AppendUint64(bytes.Clone(hash), uint64(job.EndedAt.Unix())))
}

// splitRerun decodes a value of bucketReruns. A missing or corrupt one has no hash, and has expired.
func splitRerun(value []byte) (hash []byte, ended time.Time) {
	if len(value) != sha256.Size+8 {
		return nil, time.Time{}
	}
	return bytes.Clone(value[:sha256.Size]), time.Unix(int64(number(value[sha256.Size:])), 0)
}

func dropRerun(tx *bolt.Tx, key []byte) (size int64, err error) {
	reruns := tx.Bucket(bucketReruns)
	if hash, _ := splitRerun(reruns.Get(key)); hash != nil {
		size, err = releaseText(tx, hash)
	}
	return size, errors.Join(err, reruns.Delete(key))
}

// ScriptWithRerun returns the stored texts of a job for ForReader, with its RerunEnvironment unless it ended before a time.
func (h *History) ScriptWithRerun(job *core.Job, oldest time.Time) (script *wire.JobScript, err error) {
	err = h.db.View(func(tx *bolt.Tx) error {
		script, err = h.readScript(tx, keyOf(job))
		hash, ended := splitRerun(tx.Bucket(bucketReruns).Get(keyOf(job)))
		if err == nil && hash != nil && !ended.Before(oldest) {
			script.Environment, err = decompress(tx.Bucket(bucketTexts).Get(hash))
		}
		return err
	})
	return script, err
}

// ExpireRerunEnvironments deletes those of the jobs that ended before a time, except the ones that 0.6.0 has stored.
func (h *History) ExpireRerunEnvironments(ctx context.Context, oldest time.Time) (deleted int, err error) {
	hasExpired := func(_ *bolt.Tx, value []byte) bool {
		_, ended := splitRerun(value)
		return ended.Before(oldest)
	}
	return h.changeWhere(ctx, bucketReruns, hasExpired, func(tx *bolt.Tx, key []byte) error {
		_, err := dropRerun(tx, key)
		return err
	})
}

// PurgeRerunEnvironments deletes those that 0.6.0 has stored. Scripts and whole environments stay.
func (h *History) PurgeRerunEnvironments(ctx context.Context) (deleted int, err error) {
	hasOne := func(tx *bolt.Tx, hashes []byte) bool {
		environment, _ := decompress(tx.Bucket(bucketTexts).Get(hashes[len(hashes)/2:])) // a corrupt one cannot be read either
		return isRerunEnvironment(environment)
	}
	return h.changeWhere(ctx, bucketScripts, hasOne, func(tx *bolt.Tx, key []byte) error {
		script, err := h.readScript(tx, key)
		if err != nil || !isRerunEnvironment(script.GetEnvironment()) { // it was pruned meanwhile
			return err
		}
		if _, err := dropScript(tx, key); err != nil {
			return err
		}
		hashes, err := putTexts(tx, withoutRerunEnvironment(script))
		if err != nil {
			return err
		}
		return linkScript(tx, key, hashes)
	})
}

// changeWhere calls change for the matching keys of a bucket, in short transactions, and returns their number.
func (h *History) changeWhere(
	ctx context.Context, bucket []byte, matches func(tx *bolt.Tx, value []byte) bool, change func(tx *bolt.Tx, key []byte) error,
) (changed int, _ error) {
	for next := []byte{}; next != nil && ctx.Err() == nil; {
		var keys [][]byte
		err := h.db.View(func(tx *bolt.Tx) error {
			cursor := tx.Bucket(bucket).Cursor()
			key, value := cursor.Seek(next)
			for read := 0; key != nil && read < maxPrune; read++ {
				if matches(tx, value) {
					keys = append(keys, bytes.Clone(key))
				}
				key, value = cursor.Next()
			}
			next = bytes.Clone(key)
			return nil
		})
		if err == nil && len(keys) > 0 {
			err = h.db.Update(func(tx *bolt.Tx) (err error) {
				for _, key := range keys {
					err = errors.Join(err, change(tx, key))
				}
				return err
			})
		}
		if err != nil {
			return changed, err
		}
		changed += len(keys)
	}
	return changed, ctx.Err()
}
