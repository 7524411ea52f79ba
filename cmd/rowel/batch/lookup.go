package batch

// Lookup returns the option that a word such as "-n4" or "--mem=1G" names, and the value that the word itself gives it.
func Lookup(word string) (o *Option, value string, hasValue bool, err error) {
	return find(sharedOptions(), word)
}
