package config

import (
	"bytes"
	"unicode"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"

	"github.com/rowelhq/rowel/core/inputfile"
)

// The HCL library has no limits: it keeps all tokens in memory, and recurses for every bracket and operator.
const (
	maxTokens         = 2_000_000 // at a time
	maxTokensInAll    = 4 * maxTokens
	partBytes         = 256 << 10
	maxOperators      = 256 // in one expression
	maxNumberBytes    = 100
	maxExponentDigits = 3
)

// parseHCL parses a file within the limits. The error is Problems.
func parseHCL(filename string, src []byte) (*hclsyntax.Body, error) {
	if problem := inputfile.CheckLines(src); problem != nil {
		return nil, textProblem(filename, problem)
	}
	var problems Problems
	var body *hclsyntax.Body
	start := hcl.InitialPos
	for _, text := range parts(src) {
		part, err := parsePart(filename, text, start)
		if err != nil {
			return nil, err
		}
		start.Line, start.Byte = start.Line+bytes.Count(text, []byte("\n")), start.Byte+len(text)
		if body == nil {
			body = part
			continue
		}
		for name, key := range part.Attributes {
			if first := body.Attributes[name]; first != nil {
				problems.add(key.NameRange, name, "is already set in line %d: keep one", first.NameRange.Start.Line)
			}
			body.Attributes[name] = key
		}
		body.Blocks = append(body.Blocks, part.Blocks...)
	}
	if at, exceeded := overexpands(body); exceeded {
		problems.add(at, "", "for expressions too large: they could produce more than %d values; write the values out", maxExpansion)
	}
	return body, problems.err()
}

// parts divides a file that has too many tokens before blocks of users, of which a large site has tens of thousands.
func parts(src []byte) (list [][]byte) {
	divides := checkTokenCount(src, maxTokens) != nil && checkTokenCount(src, maxTokensInAll) == nil
	for divides && len(src) > partBytes {
		at := bytes.Index(src[partBytes:], []byte("\nuser \""))
		if at < 0 {
			break
		}
		list, src = append(list, src[:partBytes+at+1]), src[partBytes+at+1:]
	}
	return append(list, src)
}

func parsePart(filename string, src []byte, start hcl.Pos) (*hclsyntax.Body, error) {
	problem := checkTokenCount(src, maxTokens)
	if problem == nil {
		problem = checkTokens(src)
	}
	if problem != nil {
		problem.Line += start.Line - 1
		return nil, textProblem(filename, problem)
	}
	var problems Problems
	file, diagnostics := hclsyntax.ParseConfig(src, filename, start)
	if diagnostics.HasErrors() {
		problems.addDiagnostics(filename, "", diagnostics)
	}
	return file.Body.(*hclsyntax.Body), problems.err()
}

func textProblem(filename string, e *inputfile.TextError) error {
	return Problems{{File: filename, Line: e.Line, Column: e.Column, Text: e.Text}}
}

// checkTokenCount estimates the tokens without lexing: each word, symbol and line end is one.
func checkTokenCount(src []byte, most int) *inputfile.TextError {
	count, inWord := 0, false
	for i, r := range string(src) {
		word := r == '_' || unicode.IsLetter(r) || unicode.IsDigit(r)
		if r != ' ' && r != '\t' && !(word && inWord) {
			count++
		}
		inWord = word
		if count > most {
			return inputfile.ErrorAt(src, i, "file too large: the limit is %d words and symbols", most)
		}
	}
	return nil
}

func checkTokens(src []byte) *inputfile.TextError {
	tokens, _ := hclsyntax.LexConfig(src, "", hcl.InitialPos) // the parser reports its errors
	open := nesting{{lines: true}}
	for i, token := range tokens {
		at := token.Range.Start.Byte
		switch token.Type {
		case hclsyntax.TokenInvalid, hclsyntax.TokenBadUTF8:
			if problem := inputfile.CheckCharacter(src, at); problem != nil {
				return problem
			}
		case hclsyntax.TokenNumberLit:
			_, exponent, _ := bytes.Cut(bytes.ToLower(token.Bytes), []byte("e"))
			if len(token.Bytes) > maxNumberBytes || len(bytes.TrimLeft(exponent, "+-0")) > maxExponentDigits {
				return inputfile.ErrorAt(src, at, "number out of range: the limit is %d digits, and %d in the exponent", maxNumberBytes, maxExponentDigits)
			}
		}
		switch open = open.next(token, tokens[i+1:]); {
		case len(open)-1 > inputfile.MaxDepth:
			return inputfile.TooDeep(src, at)
		case open[len(open)-1].operators > maxOperators:
			return inputfile.ErrorAt(src, at, "nesting too deep: the limit is %d operators in one expression", maxOperators)
		}
	}
	return nil
}

// nesting is the file and the brackets, quotes and templates that are open in it.
type nesting []bracket

type bracket struct {
	closer    hclsyntax.TokenType
	lines     bool // a line end separates expressions
	operators int  // of the current expression
}

var closers = map[hclsyntax.TokenType]hclsyntax.TokenType{
	hclsyntax.TokenOBrace: hclsyntax.TokenCBrace, hclsyntax.TokenOBrack: hclsyntax.TokenCBrack,
	hclsyntax.TokenOParen: hclsyntax.TokenCParen, hclsyntax.TokenOQuote: hclsyntax.TokenCQuote,
	hclsyntax.TokenOHeredoc:        hclsyntax.TokenCHeredoc,
	hclsyntax.TokenTemplateInterp:  hclsyntax.TokenTemplateSeqEnd,
	hclsyntax.TokenTemplateControl: hclsyntax.TokenTemplateSeqEnd,
}

func (n nesting) next(token hclsyntax.Token, rest hclsyntax.Tokens) nesting {
	top := &n[len(n)-1]
	switch token.Type {
	case top.closer:
		return n[:max(len(n)-1, 1)]
	case hclsyntax.TokenComma:
		top.operators = 0
	case hclsyntax.TokenNewline, hclsyntax.TokenComment:
		if top.lines && bytes.HasSuffix(token.Bytes, []byte("\n")) {
			top.operators = 0
		}
	case hclsyntax.TokenIdent, hclsyntax.TokenNumberLit, hclsyntax.TokenQuotedLit, hclsyntax.TokenStringLit,
		hclsyntax.TokenOQuote, hclsyntax.TokenTemplateInterp, hclsyntax.TokenEqual, hclsyntax.TokenInvalid:
	default:
		top.operators++
	}
	if closer, opens := closers[token.Type]; opens {
		return append(n, bracket{closer: closer, lines: token.Type == hclsyntax.TokenOBrace && !beginsWithFor(rest)})
	}
	return n
}

func beginsWithFor(tokens hclsyntax.Tokens) bool {
	for _, token := range tokens {
		if token.Type != hclsyntax.TokenNewline && token.Type != hclsyntax.TokenComment {
			return string(token.Bytes) == "for"
		}
	}
	return false
}
