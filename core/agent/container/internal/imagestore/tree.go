package imagestore

import (
	"archive/tar"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

const (
	whiteoutPrefix = ".wh."
	opaqueWhiteout = ".wh..wh..opq"

	maxFiles    = 8 << 20
	maxName     = 255
	maxPath     = 4095
	maxSymlinks = 40
)

// entry is a member of a layer's archive. Hard links share one.
type entry struct {
	name, link  string
	kind        byte // a tar type
	mode        int64
	size, mtime int64
	paths       []string // that a regular file has in the flattened image
}

// node is a name in the flattened image.
type node struct {
	*entry
	layer    int              // the last one that has it, or something below it
	children map[string]*node // nil unless it is a directory
}

// tree applies layers to each other in memory, as a runtime would on disk. No name in it can reach the node's files.
type tree struct {
	root  *node
	layer int // that is being applied
	nodes int
}

func newTree() *tree {
	t := &tree{}
	t.root = t.newDirectory()
	return t
}

func (t *tree) newDirectory() *node {
	t.nodes++
	return &node{entry: &entry{kind: tar.TypeDir, mode: 0o755}, layer: t.layer, children: map[string]*node{}}
}

func (t *tree) apply(entries []*entry) error {
	t.layer++
	for _, e := range entries {
		if err := t.add(e); err != nil {
			return fmt.Errorf("%.200q: %w", e.name, err)
		}
		if t.nodes > maxFiles {
			return fmt.Errorf("more than %d files", maxFiles)
		}
	}
	return nil
}

func (t *tree) add(e *entry) error {
	name, err := cleanName(e.name)
	if err != nil {
		return err
	}
	dir, base := path.Split(name)
	if name == "." || strings.Contains("/"+dir, "/"+whiteoutPrefix) {
		return nil
	}
	hidden, whiteout := strings.CutPrefix(base, whiteoutPrefix)
	parent, err := t.directory(dir, true)
	if err != nil {
		return err
	}
	old := parent.children[base]
	switch {
	case base == opaqueWhiteout:
		t.hideLower(parent, slices.Collect(maps.Keys(parent.children))...)
		return nil
	case whiteout:
		t.hideLower(parent, hidden)
		return nil
	case e.kind == tar.TypeLink:
		if e, err = t.linkTarget(e.link); err != nil {
			return err
		}
	case e.kind == tar.TypeSymlink && (e.link == "" || len(e.link) > maxPath):
		return errors.New("invalid symbolic link")
	case e.kind == tar.TypeDir:
		if old == nil || old.children == nil {
			old = t.newDirectory()
		}
		old.entry, old.layer, parent.children[base] = e, t.layer, old
		return nil
	}
	parent.children[base] = &node{entry: e, layer: t.layer}
	t.nodes++
	return nil
}

func cleanName(name string) (string, error) {
	name = path.Clean(strings.TrimLeft(name, "/"))
	if name == ".." || strings.HasPrefix(name, "../") {
		return "", errors.New("path outside the image")
	}
	if len(path.Base(name)) > maxName {
		return "", errors.New("file name too long")
	}
	return name, nil
}

// hideLower removes what lower layers have under some names of a directory.
func (t *tree) hideLower(dir *node, names ...string) {
	for _, name := range names {
		if child := dir.children[name]; child == nil || child.layer < t.layer {
			delete(dir.children, name)
		} else {
			t.hideLower(child, slices.Collect(maps.Keys(child.children))...)
		}
	}
}

func (t *tree) linkTarget(link string) (*entry, error) {
	link, err := cleanName(link)
	if err != nil {
		return nil, fmt.Errorf("hard link: %w", err)
	}
	parent, err := t.directory(path.Dir(link), false)
	if err == nil {
		if target := parent.children[path.Base(link)]; target != nil && target.children == nil {
			return target.entry, nil
		}
	}
	return nil, fmt.Errorf("hard link to %.200q, which is not a file of the image", link)
}

// directory follows a path, whose symbolic links end at the image's root. With create it makes what is missing, also in
// place of a file, and marks the path as part of the present layer.
func (t *tree) directory(name string, create bool) (*node, error) {
	stack, todo := []*node{t.root}, strings.Split(name, "/")
	for links := 0; len(todo) > 0; {
		part, at := todo[0], stack[len(stack)-1]
		todo = todo[1:]
		child := at.children[part]
		switch {
		case part == "" || part == ".":
			continue
		case part == "..":
			stack = stack[:max(1, len(stack)-1)]
			continue
		case len(part) > maxName || len(stack) > maxPath/2:
			return nil, errors.New("file name too long")
		case strings.HasPrefix(part, whiteoutPrefix):
			return nil, errors.New("symbolic link to a whiteout")
		case child != nil && child.kind == tar.TypeSymlink:
			if links++; links > maxSymlinks {
				return nil, errors.New("too many levels of symbolic links")
			}
			if path.IsAbs(child.link) {
				stack = stack[:1]
			}
			todo = append(strings.Split(child.link, "/"), todo...)
			continue
		case child != nil && child.children != nil:
		case !create:
			return nil, errors.New("not a directory")
		default:
			child = t.newDirectory()
			at.children[part] = child
		}
		if create {
			child.layer = t.layer
		}
		stack = append(stack, child)
	}
	return stack[len(stack)-1], nil
}

// walk visits every name in sorted order, a directory before its contents.
func (n *node) walk(prefix string, visit func(name string, e *entry) error) error {
	for _, base := range slices.Sorted(maps.Keys(n.children)) {
		name, child := prefix+base, n.children[base]
		if len(name) > maxPath {
			return fmt.Errorf("%.200q: file name too long", name)
		}
		if err := visit(name, child.entry); err != nil {
			return err
		}
		if err := child.walk(name+"/", visit); err != nil {
			return err
		}
	}
	return nil
}
