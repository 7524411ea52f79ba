package imagestore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"runtime"
)

var errOtherFormat = errors.New("not a squashfs or SIF file")

// findSquashfs returns the offset of the file system in a squashfs or SIF file, after checking that all of it is there.
func findSquashfs(file *io.SectionReader) (offset int64, err error) {
	var start [42]byte
	if _, err := file.ReadAt(start[:], 0); err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	switch {
	case string(start[32:]) == "SIF_MAGIC\x00":
		if file, err = sifPartition(file); err != nil {
			return 0, err
		}
		_, offset, _ = file.Outer()
	case string(start[:4]) != "hsqs":
		return 0, errOtherFormat
	}
	return offset, checkSuperblock(file)
}

// superblock is the start of a squashfs.
type superblock struct {
	Magic        [4]byte
	_            [24]byte
	Major, Minor uint16
	_            uint64
	BytesUsed    uint64
	_            [48]byte
}

func checkSuperblock(file *io.SectionReader) error {
	var s superblock
	err := decodeAt(file, 0, &s)
	switch {
	case err != nil:
		return fmt.Errorf("truncated squashfs image: %w; copy or build it again", err)
	case string(s.Magic[:]) != "hsqs":
		return errors.New("corrupt image: its root file system is not squashfs; copy or build it again")
	case s.Major != 4:
		return fmt.Errorf("unsupported squashfs version %d.%d: build the image again with mksquashfs 4", s.Major, s.Minor)
	case s.BytesUsed > uint64(file.Size()):
		return fmt.Errorf("truncated squashfs image: it has %d of %d bytes; copy or build it again", file.Size(), s.BytesUsed)
	}
	return nil
}

// sifHeader and sifDescriptor are the parts of the Singularity Image Format that lead to the root file system.
type sifHeader struct {
	_                 [88]byte
	Descriptors       int64
	DescriptorsOffset int64
	_                 [24]byte
}

type sifDescriptor struct {
	Type         int32
	Used         bool
	_            [12]byte
	Offset, Size int64
	_            [168]byte
	FileSystem   int32 // this and the rest are of a partition
	Role         int32
	Architecture [2]byte
	_            [374]byte
}

const (
	sifTypePartition  = 0x4004
	sifRolePrimary    = 2
	sifSquashfs       = 1
	maxSIFDescriptors = 1 << 16
)

var sifArchitectures = map[string]string{
	"01": "386", "02": "amd64", "03": "arm", "04": "arm64", "05": "ppc64", "06": "ppc64le", "11": "s390x", "12": "riscv64",
}

// sifPartition returns the primary system partition.
func sifPartition(file *io.SectionReader) (*io.SectionReader, error) {
	var h sifHeader
	if err := decodeAt(file, 0, &h); err != nil {
		return nil, fmt.Errorf("truncated SIF image: %w; copy or build it again", err)
	}
	for n := range min(h.Descriptors, maxSIFDescriptors) {
		var d sifDescriptor
		if err := decodeAt(file, h.DescriptorsOffset+n*int64(binary.Size(d)), &d); err != nil {
			return nil, fmt.Errorf("truncated or corrupt SIF image: %w; copy or build it again", err)
		}
		if !d.Used || d.Type != sifTypePartition || d.Role != sifRolePrimary {
			continue
		}
		architecture, known := sifArchitectures[string(d.Architecture[:])]
		switch {
		case d.FileSystem != sifSquashfs:
			return nil, errors.New("unsupported SIF image: its root file system is encrypted or not squashfs")
		case known && !runsOn(architecture, runtime.GOARCH):
			return nil, fmt.Errorf("wrong architecture: the image is for %s, and this node is %s", architecture, runtime.GOARCH)
		case d.Offset < 0 || d.Size < 0 || d.Size > file.Size()-d.Offset:
			return nil, fmt.Errorf("truncated SIF image: it has %d of %d bytes; copy or build it again", file.Size(), d.Offset+d.Size)
		}
		return io.NewSectionReader(file, d.Offset, d.Size), nil
	}
	return nil, errors.New("unsupported SIF image: it has no system partition; build it without --oci")
}

func runsOn(image, node string) bool { return image == node || image == "386" && node == "amd64" }

func decodeAt(file *io.SectionReader, offset int64, value any) error {
	if offset < 0 || offset > file.Size() {
		return io.ErrUnexpectedEOF
	}
	return binary.Read(io.NewSectionReader(file, offset, file.Size()-offset), binary.LittleEndian, value)
}
