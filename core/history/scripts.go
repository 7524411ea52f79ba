package history

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// Versions without stored scripts ignore these buckets. A text is a script or an environment.
var (
	bucketScripts  = []byte("scripts")   // job key -> hash of its script, hash of its environment
	bucketTexts    = []byte("texts")     // hash -> compressed text
	bucketTextUses = []byte("text-uses") // hash -> number of references
)

// maxScriptPage bounds the texts of one call of Scripts. One job's always fit.
const maxScriptPage = core.MaxPayloadBytes

// jobKey identifies a job even if its ID was reused. It sorts by ID.
func jobKey(id uint64, submitted int64) []byte {
	return binary.BigEndian.AppendUint64(idPrefix(core.JobID(id)), uint64(submitted))
}

func keyOf(job *core.Job) []byte { return jobKey(uint64(job.ID), job.SubmittedAt.UnixNano()) }

// KeyOf returns the key by which Scripts finds a job.
func KeyOf(job *core.Job) *wire.JobKey {
	return &wire.JobKey{Id: uint64(job.ID), SubmittedUnixNano: job.SubmittedAt.UnixNano()}
}

// ScriptOf returns the script and the environment of a payload, each only if asked for.
func ScriptOf(payload *core.Payload, script, environment bool) *wire.JobScript {
	texts := &wire.JobScript{}
	if script {
		texts.Script = payload.Script
	}
	if environment {
		for _, variable := range payload.Environment {
			texts.Environment = append(append(texts.Environment, variable...), '\n')
		}
	}
	return texts
}

// putTexts stores the texts that are new, and returns their hashes for linkScript.
func putTexts(tx *bolt.Tx, script *wire.JobScript) (hashes []byte, err error) {
	for _, text := range [][]byte{script.GetScript(), script.GetEnvironment()} {
		hash, err := putText(tx, text)
		if err != nil {
			return nil, err
		}
		hashes = append(hashes, hash...)
	}
	return hashes, nil
}

func putText(tx *bolt.Tx, text []byte) (hash []byte, err error) {
	sum := sha256.Sum256(text)
	if texts := tx.Bucket(bucketTexts); texts.Get(sum[:]) == nil {
		err = texts.Put(sum[:], compress(text))
	}
	return sum[:], err
}

func useText(tx *bolt.Tx, hash []byte) error {
	uses := tx.Bucket(bucketTextUses)
	return uses.Put(hash, binary.BigEndian.AppendUint64(nil, number(uses.Get(hash))+1))
}

// releaseText deletes a reference, and the text if it has no other. It returns about how many bytes that took.
func releaseText(tx *bolt.Tx, hash []byte) (size int64, err error) {
	texts, uses := tx.Bucket(bucketTexts), tx.Bucket(bucketTextUses)
	if n := number(uses.Get(hash)); n > 1 {
		return 0, uses.Put(hash, binary.BigEndian.AppendUint64(nil, n-1))
	}
	size = int64(len(texts.Get(hash)) + 2*len(hash))
	return size, errors.Join(uses.Delete(hash), texts.Delete(hash))
}

// linkScript gives texts to a job that has none.
func linkScript(tx *bolt.Tx, key, hashes []byte) error {
	for hash := range slices.Chunk(hashes, sha256.Size) {
		if err := useText(tx, hash); err != nil {
			return err
		}
	}
	return tx.Bucket(bucketScripts).Put(key, hashes)
}

func hasScript(tx *bolt.Tx, key []byte) bool { return tx.Bucket(bucketScripts).Get(key) != nil }

// putScript stores a job's texts, unless it has some already or they are empty.
func putScript(tx *bolt.Tx, key []byte, script *wire.JobScript) error {
	if len(script.GetScript())+len(script.GetEnvironment()) == 0 || hasScript(tx, key) {
		return nil
	}
	hashes, err := putTexts(tx, script)
	if err != nil {
		return err
	}
	return linkScript(tx, key, hashes)
}

// dropScript deletes a job's references, and the texts that have no other. It returns about how many bytes they took.
func dropScript(tx *bolt.Tx, key []byte) (size int64, err error) {
	scripts := tx.Bucket(bucketScripts)
	hashes := bytes.Clone(scripts.Get(key))
	if hashes == nil {
		return 0, nil
	}
	size, err = dropRerun(tx, key)
	for hash := range slices.Chunk(hashes, sha256.Size) {
		freed, releaseErr := releaseText(tx, hash)
		size += freed
		err = errors.Join(err, releaseErr)
	}
	return size + int64(len(key)+len(hashes)), errors.Join(err, scripts.Delete(key))
}

// readScript returns a job's texts, which are empty if it has none.
func (h *History) readScript(tx *bolt.Tx, key []byte) (*wire.JobScript, error) {
	hashes, texts := tx.Bucket(bucketScripts).Get(key), tx.Bucket(bucketTexts)
	if len(hashes) != 2*sha256.Size {
		return &wire.JobScript{}, nil
	}
	script, scriptErr := decompress(texts.Get(hashes[:sha256.Size]))
	environment, err := decompress(texts.Get(hashes[sha256.Size:]))
	if err := cmp.Or(scriptErr, err); err != nil {
		return nil, h.withRemedy(&CorruptError{Job: core.JobID(number(key[:8])), Count: 1, Cause: err})
	}
	return &wire.JobScript{Script: script, Environment: environment}, nil
}

// Scripts returns the stored texts of the first jobs: at least one, and as many as fit in an API message.
func (h *History) Scripts(keys []*wire.JobKey) (scripts []*wire.JobScript, err error) {
	err = h.db.View(func(tx *bolt.Tx) error {
		size := 0
		for _, key := range keys {
			script, err := h.readScript(tx, jobKey(key.GetId(), key.GetSubmittedUnixNano()))
			if size += len(script.GetScript()) + len(script.GetEnvironment()); err != nil || size > maxScriptPage && len(scripts) > 0 {
				return err
			}
			scripts = append(scripts, script)
		}
		return nil
	})
	return scripts, err
}

// runsScript reports whether a record can have a script of its own.
func runsScript(job *core.Job) bool {
	return !job.Interactive && !job.QueuedAgain() && job.Spec.On().HetOffset == 0
}

// putPayloads stores the texts of finished jobs if the specification says so. It must precede their records. The state
// keeps few payloads of finished jobs, so it also looks in the previous view, which may be nil. It returns the lowest
// index of a new record whose payload is in neither, or 0.
func putPayloads(tx *bolt.Tx, jobs []*core.Job, view, previous *state.View) (missed uint64, err error) {
	type texts struct {
		payload core.JobID // which an array's elements share
		script  bool
		rerun   bool
	}
	rules, stored := &view.Rules().Spec().Jobs, map[texts][]byte{}
	reruns := map[texts][]byte{}
	all := rules.StoreScripts || rules.StoreEnvironments
	for _, job := range jobs {
		key := texts{payload: job.PayloadID(), script: rules.KeepsScript(job, 0), rerun: rules.KeepsRerunEnvironment(job)}
		if !all && !key.script || !runsScript(job) || hasScript(tx, keyOf(job)) {
			continue
		}
		if stored[key] == nil {
			payload := findPayload(job, view, previous)
			if payload == nil {
				if all && tx.Bucket(bucketJobs).Get(recordKey(job.ID, AttemptOf(job))) == nil {
					missed = min(cmp.Or(missed, job.ModifyIndex), job.ModifyIndex)
				}
				continue
			}
			script := ScriptOf(payload, rules.KeepsScript(job, len(payload.Script)), rules.StoreEnvironments)
			if key.rerun {
				reruns[key], err = putText(tx, RerunEnvironment(payload.Environment))
				if err != nil {
					return 0, err
				}
			}
			if stored[key], err = putTexts(tx, script); err != nil {
				return 0, err
			}
		}
		if err := linkScript(tx, keyOf(job), stored[key]); err != nil {
			return 0, err
		}
		if key.rerun {
			if err := linkRerun(tx, job, reruns[key]); err != nil {
				return 0, err
			}
		}
	}
	return missed, nil
}

func findPayload(job *core.Job, view, previous *state.View) *core.Payload {
	if payload := view.Payload(job.ID); payload != nil || previous == nil {
		return payload
	}
	for _, id := range []core.JobID{job.ID, job.PayloadID()} {
		if before := previous.Job(id); before != nil && before.SubmittedAt.Equal(job.SubmittedAt) {
			return previous.Payload(id)
		}
	}
	return nil
}

// fillScripts copies the texts that jobs lack from another controller.
func (h *History) fillScripts(ctx context.Context, peer Peer, jobs []*core.Job) error {
	var keys []*wire.JobKey
	err := h.db.View(func(tx *bolt.Tx) error {
		for _, job := range jobs {
			if runsScript(job) && !hasScript(tx, keyOf(job)) {
				keys = append(keys, KeyOf(job))
			}
		}
		return nil
	})
	for err == nil && len(keys) > 0 {
		var scripts []*wire.JobScript
		if scripts, err = peer.Scripts(ctx, keys); len(scripts) == 0 || len(scripts) > len(keys) {
			break
		}
		err = h.db.Update(func(tx *bolt.Tx) (err error) {
			for i, script := range scripts {
				err = errors.Join(err, putScript(tx, jobKey(keys[i].GetId(), keys[i].GetSubmittedUnixNano()), script))
			}
			return err
		})
		keys = keys[len(scripts):]
	}
	if err != nil {
		return fmt.Errorf("copy scripts from another controller's history: %w", err)
	}
	return nil
}
