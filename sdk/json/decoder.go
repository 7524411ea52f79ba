package json

// Decoder reads a document from front to back, without the tree that Parse builds. Each method reads one value. A value
// of another type is skipped and reads as the zero value. After a syntax error all values do, and End returns the error.
type Decoder struct{ p parser }

// NewDecoder returns a decoder for a copy of src.
func NewDecoder(src []byte) *Decoder { return &Decoder{parser{src: string(src)}} }

// End returns the first syntax error, or an error if text follows the document.
func (d *Decoder) End() error {
	if d.p.next(); d.p.at < len(d.p.src) {
		d.p.fail("unexpected text after the value")
	}
	return d.p.err
}

// Value reads a value of any type.
func (d *Decoder) Value() Value { return d.p.value() }

// Raw calls read, and returns the text that it has consumed.
func (d *Decoder) Raw(read func()) string {
	from := d.p.at
	read()
	return d.p.src[min(from, len(d.p.src)):min(d.p.at, len(d.p.src))]
}

// Object calls field for each field of an object, and reports whether the value is one. A field's value that the call
// does not read is skipped.
func (d *Decoder) Object(field func(key string)) bool {
	if !d.begins('{') {
		return false
	}
	for more := d.p.open('}'); more; more = d.p.more('}') {
		key := d.p.key()
		at := d.p.at
		if field(key); d.p.at == at {
			d.p.value()
		}
	}
	return true
}

// Array calls item for each element of an array. An element that the call does not read is skipped.
func (d *Decoder) Array(item func()) {
	if !d.begins('[') {
		return
	}
	for more := d.p.open(']'); more; more = d.p.more(']') {
		at := d.p.at
		if item(); d.p.at == at {
			d.p.value()
		}
	}
}

// begins reports whether the value begins with that byte, and skips it otherwise.
func (d *Decoder) begins(b byte) bool {
	if d.p.next() == b && d.p.depth <= maxDepth {
		return true
	}
	d.p.value()
	return false
}

// Null reports whether the value is null, and reads it only then.
func (d *Decoder) Null() bool { return d.p.next() == 'n' && !d.p.value().Exists() }

// Text reads a string.
func (d *Decoder) Text() string {
	if !d.begins('"') {
		return ""
	}
	return d.p.text()
}

// Texts reads an array of strings.
func (d *Decoder) Texts() (texts []string) {
	d.Array(func() { texts = append(texts, d.Text()) })
	return texts
}

// Bool reads a boolean.
func (d *Decoder) Bool() bool { return d.p.value().Bool(false) }

// Int reads an integer, as Value.Int does.
func (d *Decoder) Int() int64 {
	if n, ok := d.natural(); ok {
		return n
	}
	return d.p.value().Int(0)
}

// Uint reads a non-negative integer, as Value.Uint does.
func (d *Decoder) Uint() uint64 {
	if n, ok := d.natural(); ok {
		return uint64(n)
	}
	return d.p.value().Uint(0)
}

// natural reads the usual number: at most 18 digits, directly followed by a comma or a brace.
func (d *Decoder) natural() (n int64, ok bool) {
	rest := d.p.src[d.p.at:]
	for i := range min(len(rest), 19) {
		switch b := rest[i]; {
		case b >= '0' && b <= '9' && (i == 0 || n > 0):
			n = 10*n + int64(b-'0')
		case i > 0 && (b == ',' || b == '}'):
			d.p.at += i
			return n, true
		default:
			return 0, false
		}
	}
	return 0, false
}
