package inputfile

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
)

const jsonSpace = " \t\r\n"

// CheckJSON checks the syntax and the nesting. It accepts a blank text, whose meaning is the caller's to decide.
func CheckJSON(src []byte) *TextError {
	src = bytes.TrimRight(src, jsonSpace)
	if len(src) == 0 {
		return nil
	}
	// The options are those of encoding/json, with which the callers decode.
	decoder := jsontext.NewDecoder(bytes.NewBuffer(src), jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))
	for inValue := true; inValue; inValue = decoder.StackDepth() > 0 {
		if _, err := decoder.ReadToken(); err != nil {
			return syntaxError(src, err)
		}
		if decoder.StackDepth() > MaxDepth {
			return TooDeep(src, int(decoder.InputOffset())-1)
		}
	}
	rest := bytes.TrimLeft(src[decoder.InputOffset():], jsonSpace)
	if len(rest) == 0 {
		return nil
	}
	at := len(src) - len(rest)
	return problemAt(src, at, "unexpected data after the JSON value")
}

// syntaxError gives the decoder's error a position, and names the usual mistakes.
func syntaxError(src []byte, err error) *TextError {
	syntax, found := errors.AsType[*jsontext.SyntacticError](err)
	if !found || errors.Is(err, io.ErrUnexpectedEOF) {
		return ErrorAt(src, len(src), "unexpected end of JSON input")
	}
	at := min(int(syntax.ByteOffset), len(src)-1)
	next := bytes.TrimLeft(src[at+1:], jsonSpace)
	closes := bytes.HasPrefix(next, []byte("}")) || bytes.HasPrefix(next, []byte("]"))
	if src[at] == ',' && closes {
		return ErrorAt(src, at, "trailing comma, which JSON does not allow: delete it")
	}
	return problemAt(src, at, syntax.Err.Error())
}

// problemAt blames an invisible character if there is one at the offset, and otherwise gives the text.
func problemAt(src []byte, offset int, text string) *TextError {
	if problem := CheckCharacter(src, offset); problem != nil {
		return problem
	}
	return ErrorAt(src, offset, "%s", text)
}

// ReadJSON is ReadSmallText with CheckJSON.
func ReadJSON(path string) ([]byte, error) {
	src, err := ReadSmallText(path)
	if err != nil {
		return nil, err
	}
	if problem := CheckJSON(src); problem != nil {
		return nil, fmt.Errorf("%s is not JSON: %w", path, problem)
	}
	return src, nil
}
