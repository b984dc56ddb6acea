package naming

import (
	"fmt"
	"regexp"
	"regexp/syntax"
	"slices"
	"strings"
	"unicode"

	"skerry.dev/skerry/appliance/plain"
)

// The size of a regular expression is its length plus the number of instructions that it compiles to. A counted
// repetition such as {1000} multiplies that number.
const (
	ExpressionSizeMax = 20_000  // of one expression
	BudgetSizeMax     = 100_000 // of all expressions of one object or file
	// unicodeSize is added for each part that is not ASCII, because the parser may need milliseconds for it.
	unicodeSize = 4000
)

// tagMax is the length of the longest tag.
const tagMax = 128

// A Budget limits the regular expressions of one object or file before they are compiled. The zero value is ready.
type Budget struct{ spent int }

// Spent returns the size of the expressions so far, in characters and instructions.
func (b *Budget) Spent() int { return b.spent }

// Tags compiles an expression that must match a whole tag.
func (b *Budget) Tags(text string) (*regexp.Regexp, error) {
	if _, err := b.parse(text); err != nil {
		return nil, err
	}
	return regexp.Compile("^(?:" + text + ")$")
}

// CheckTags returns an error if an expression for [Budget.Tags], or one of its alternatives, can match no tag.
func (b *Budget) CheckTags(text string) error {
	tree, err := b.parse(text)
	if err == nil && !canMatch(tree, tagCharacters[:len(tagCharacters)-2], tagCharacters, tagMax) {
		err = fmt.Errorf("%.300q, or one of its alternatives, can match no tag: "+
			"expected an expression such as v[0-9]+; tags have only letters, digits and . _ -", text)
	}
	return err
}

// Images compiles an expression that is searched in the names of images. It returns an error if the expression, or one
// of its alternatives, can match no name.
func (b *Budget) Images(text string) (*regexp.Regexp, error) {
	tree, err := b.parse(text)
	if err != nil {
		return nil, err
	}
	const characters = tagCharacters + "/:@[]*?"
	if !canMatch(tree, characters, characters, PatternBytesMax) {
		return nil, fmt.Errorf("%.300q, or one of its alternatives, can match no image: "+
			"expected an expression such as quay.io/team/.*", text)
	}
	return regexp.Compile(text)
}

// parse parses an expression and charges its size. A size past a limit is a [plain.ErrLimit].
func (b *Budget) parse(text string) (*syntax.Regexp, error) {
	wide := strings.Count(text, `\p`) + strings.Count(text, `\P`) + strings.Count(text, `\x{`)
	for _, r := range text {
		if r > unicode.MaxASCII {
			wide++
		}
	}
	size := len(text) + wide*unicodeSize
	if err := b.charge(text, size, size); err != nil {
		return nil, err
	}
	tree, err := syntax.Parse(text, syntax.Perl)
	if err != nil {
		return nil, err
	}
	more := instructions(tree)
	return tree, b.charge(text, size+more, more)
}

// charge adds more to the budget, for an expression whose size so far is size.
func (b *Budget) charge(text string, size, more int) error {
	b.spent += min(more, ExpressionSizeMax)
	if size > ExpressionSizeMax {
		return plain.Limitf("%.40q… is over the limit of %d characters and instructions; use + or * instead of "+
			"counts such as {1000}", text, ExpressionSizeMax)
	}
	if b.spent > BudgetSizeMax {
		return plain.Limitf("the regular expressions together are over the limit of %d characters and instructions; "+
			"use fewer or shorter ones", BudgetSizeMax)
	}
	return nil
}

// instructions estimates the length of the program for an expression. It counts no further than past the limit.
func instructions(tree *syntax.Regexp) int {
	n := 1
	if tree.Op == syntax.OpLiteral {
		n = len(tree.Rune)
	}
	for _, sub := range tree.Sub {
		n += instructions(sub)
	}
	if tree.Op == syntax.OpRepeat {
		n *= max(tree.Min, tree.Max, 1)
	}
	return min(n, ExpressionSizeMax+1)
}

// canMatch reports whether each alternative of an expression matches a text of 1 to length characters. The text must
// begin with one of first, and continue with those of rest. Word boundaries count as met.
func canMatch(tree *syntax.Regexp, first, rest string, length int) bool {
	if tree.Op == syntax.OpAlternate || tree.Op == syntax.OpCapture {
		for _, sub := range tree.Sub {
			if sub.Op != syntax.OpEmptyMatch && !canMatch(sub, first, rest, length) {
				return false
			}
		}
		return true
	}
	if tree.Op == syntax.OpConcat { // ^(a|b)$ has alternatives, too
		inner := slices.DeleteFunc(slices.Clone(tree.Sub), func(sub *syntax.Regexp) bool {
			return sub.Op == syntax.OpBeginText || sub.Op == syntax.OpEndText
		})
		if len(inner) == 1 && !canMatch(inner[0], first, rest, length) {
			return false
		}
	}
	program, err := syntax.Compile(tree.Simplify())
	if err != nil {
		return false
	}
	s := matchSearch{program: program, seen: map[matchState]bool{}}
	now := []matchState{{pc: uint32(program.Start)}}
	characters := first
	for range length + 1 {
		now = s.step(now, characters)
		if s.found {
			return true
		}
		characters = rest
	}
	return false
}

// A matchSearch runs a program on all texts at once, the shortest texts first.
type matchSearch struct {
	program *syntax.Prog
	seen    map[matchState]bool
	found   bool
}

// A matchState is an instruction, and whether the text has begun or must end there.
type matchState struct {
	pc           uint32
	begun, ended bool
}

// step returns the states that follow from todo with one more of the characters.
func (s *matchSearch) step(todo []matchState, characters string) (next []matchState) {
	for len(todo) > 0 {
		at := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		if s.seen[at] {
			continue
		}
		s.seen[at] = true
		i := &s.program.Inst[at.pc]
		then := matchState{i.Out, at.begun, at.ended}
		switch i.Op {
		case syntax.InstFail:
		case syntax.InstMatch:
			s.found = s.found || at.begun
		case syntax.InstAlt, syntax.InstAltMatch:
			todo = append(todo, then, matchState{i.Arg, at.begun, at.ended})
		case syntax.InstCapture, syntax.InstNop:
			todo = append(todo, then)
		case syntax.InstEmptyWidth:
			then.ended = at.ended || syntax.EmptyOp(i.Arg)&(syntax.EmptyEndText|syntax.EmptyEndLine) != 0
			if !at.begun || syntax.EmptyOp(i.Arg)&(syntax.EmptyBeginText|syntax.EmptyBeginLine) == 0 {
				todo = append(todo, then)
			}
		default:
			if !at.ended && strings.ContainsFunc(characters, i.MatchRune) {
				next = append(next, matchState{pc: i.Out, begun: true})
			}
		}
	}
	return next
}
