package wire

import "slices"

// convertAll converts each item. An empty list becomes nil.
func convertAll[From, To any](list []From, convert func(From) To) (converted []To) {
	converted = slices.Grow(converted, len(list))
	for _, item := range list {
		converted = append(converted, convert(item))
	}
	return converted
}

// convertByPointer is convertAll for a conversion that takes a pointer, to avoid copying large items.
func convertByPointer[From, To any](list []From, convert func(*From) To) (converted []To) {
	for i := range list {
		converted = append(converted, convert(&list[i]))
	}
	return converted
}

// parseAll is convertAll for a conversion that can fail. It stops at the first error.
func parseAll[From, To any](list []From, parse func(From) (To, error)) (parsed []To, _ error) {
	parsed = slices.Grow(parsed, len(list))
	for _, item := range list {
		value, err := parse(item)
		if err != nil {
			return nil, err
		}
		parsed = append(parsed, value)
	}
	return parsed, nil
}
