package db

import (
	"bytes"
	"errors"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/rowelhq/rowel/core/state/internal/delta"
)

// fieldChecker verifies that pack could have written the encodings of one field. Consecutive environments are nearly
// equal, so it skips the values at either end that a verified one has too. The zero value is ready.
type fieldChecker struct {
	verified []byte
	starts   []int // of its values, and then its length
	sizes    []int // of the values before each start
}

// check returns the size of the values.
func (c *fieldChecker) check(field int, encoded []byte) (size int, err error) {
	if field == scriptField {
		return checkScript(encoded)
	}
	if field == groupsField {
		return 0, checkGroups(encoded)
	}
	prefix := delta.CommonPrefix(c.verified, encoded)
	suffix := delta.CommonSuffix(c.verified[prefix:], encoded[prefix:])
	if prefix+suffix <= len(encoded)/2 {
		return c.checkAll(field, encoded)
	}
	first, _ := slices.BinarySearch(c.starts, prefix+1)
	at, size := c.starts[first-1], c.sizes[first-1]
	for at < len(encoded) {
		if left := len(encoded) - at; left <= suffix {
			if i, found := slices.BinarySearch(c.starts, len(c.verified)-left); found {
				return size + c.sizes[len(c.sizes)-1] - c.sizes[i], nil
			}
		}
		value, n, err := checkText(field, encoded[at:])
		if err != nil {
			return 0, err
		}
		at, size = at+n, size+len(value)
	}
	return size, nil
}

// checkAll verifies every value, and keeps the encoding for later calls.
func (c *fieldChecker) checkAll(field int, encoded []byte) (size int, err error) {
	c.verified, c.starts, c.sizes = c.verified[:0], append(c.starts[:0], 0), append(c.sizes[:0], 0)
	for at := 0; at < len(encoded); {
		value, n, err := checkText(field, encoded[at:])
		if err != nil {
			return 0, err
		}
		at, size = at+n, size+len(value)
		c.starts, c.sizes = append(c.starts, at), append(c.sizes, size)
	}
	c.verified = append(c.verified, encoded...)
	return size, nil
}

func checkScript(encoded []byte) (size int, err error) {
	if len(encoded) == 0 {
		return 0, nil
	}
	value, n, err := firstValue(scriptField, encoded)
	if err == nil && (n < len(encoded) || len(value) == 0) {
		err = errors.New("the script is empty or repeated")
	}
	return len(value), err
}

func checkGroups(encoded []byte) error {
	if len(encoded) == 0 {
		return errMalformedField
	}
	value, _, err := firstValue(groupsField, encoded)
	if err == nil && (len(value) == 0 || !bytes.Equal(encoded[1:], appendGroups(nil, groupsIn(value)))) {
		return errMalformedField
	}
	return err
}

var errMalformedField = errors.New("a field is malformed")

func checkText(field int, encoded []byte) (value []byte, n int, err error) {
	if value, n, err = firstValue(field, encoded); err == nil && !utf8.Valid(value) {
		err = errors.New("an argument or variable is not valid UTF-8")
	}
	return value, n, err
}

// firstValue also returns the length of the value's encoding.
func firstValue(field int, encoded []byte) (value []byte, n int, _ error) {
	value, n = protowire.ConsumeBytes(encoded[1:])
	if encoded[0] != fieldTag(field) || n != protowire.SizeBytes(len(value)) {
		return nil, 0, errMalformedField
	}
	return value, 1 + n, nil
}
