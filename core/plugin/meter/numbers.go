package meter

import "encoding/binary"

func appendU32(out []byte, n uint32) []byte { return binary.AppendUvarint(out, uint64(n)) }

func appendVector(out, body []byte) []byte {
	return append(appendU32(out, uint32(len(body))), body...)
}

// appendI64 appends a signed LEB128 of a number that is not negative.
func appendI64(out []byte, n int64) []byte {
	for ; n >= 0x40; n >>= 7 {
		out = append(out, byte(n)|0x80)
	}
	return append(out, byte(n&0x7f))
}

// paddedI64 is the size of a number written by putPaddedI64: enough for the price of a
// function of MaxInt32 instructions.
const paddedI64 = 5

// putPaddedI64 writes a signed LEB128 below 1<<34 to the first paddedI64 bytes.
func putPaddedI64(out []byte, n int64) {
	for i := range paddedI64 {
		out[i] = byte(n>>(7*i))&0x7f | 0x80
	}
	out[paddedI64-1] &= 0x7f
}
