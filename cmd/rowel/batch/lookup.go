package batch

// Lookup returns the option that a word such as "-n4" or "--mem=1G" names, and the value that the word itself gives it.
func Lookup(word string) (o *Option, value string, hasValue bool, err error) {
	return find(sharedOptions(), word)
}

// ReadOption reads the word that begins an option, for every reader of an sbatch line. It reports whether the next word
// is the value. An option that takes none has the rest of its word as the value, such as the W of -HW.
func ReadOption(word string) (s Setting, takesNext bool, err error) {
	o, value, hasValue, err := Lookup(word)
	if err != nil || hasValue {
		return Setting{o, value}, false, err
	}
	return Setting{o, o.Bare}, o.Value != "" && o.Bare == "", nil
}
