package manual

import (
	"slices"
	"strings"
	"testing"

	"github.com/yuin/goldmark/v2/ast"
)

func TestText(t *testing.T) {
	const long = "one two three four five six seven"
	for source, want := range map[string]string{
		long + "\n**eight** nine":     long + " eight\nnine",
		long + " `ls -l a`":           long + "\n`ls -l a`",
		"    " + long + long:          "    " + long + long,
		"<!-- note -->\n\na \\* &lt;": "a * <",
		"3. a\n\n       b\n\n4. c":    "3. a\n\n       b\n\n4. c",
		"- " + long + " eight\n- b":   "- " + long + "\n  eight\n- b",
		"[a](disk.md#b)":              "a (skerry manual disk#b)",
		"[a](#b)":                     "a (skerry manual backup#b)",
		"[a](https://a.example)":      "a (https://a.example)",
		"[a](../../meta/FORMAT.md)":   "a (meta/FORMAT.md in the source code)",
		"|A|B|\n|-|-|\n|`x\\|y`|z|":   "A      B\n-      -\n`x|y`  z",

		"|A|B|C|\n|-|-|-|\n|x||" + long + " eight|": "A: x\n  C: " + long + "\n    eight",
	} {
		if got := parse("backup", []byte("# T\n\n"+source)).Text(40); got != "# T\n\n"+want+"\n" {
			t.Errorf("%q gives\n%s\nwant\n%s", source, got, want)
		}
	}
}

func TestHTML(t *testing.T) {
	for source, want := range map[string]string{
		"[a](disk.md#b)":                   `<a href="/m/disk#b">a</a>`,
		"[a](../../meta/FORMAT.md)":        "<p>a (<code>meta/FORMAT.md</code> in the source code)</p>",
		`[a](https://a.example/")`:         `<a href="https://a.example/&#34;">`,
		"[a](javascript:b)":                "<p>a</p>",
		"<script>a</script>\n\nb <script>": "<p>b ",
		"    <script>":                     "&lt;script&gt;",
		"|A|\"B|\n|-|-:|\n|x|y|":           `<td data-label="&#34;B" class="sk-right">y</td>`,

		"|A|\n|-|\n|" + strings.Repeat("x ", 100): `class="sk-table"`,
		"|A|\n|-|\n|" + strings.Repeat("x", 100):  `class="sk-table sk-stacked"`,
	} {
		p := parse("backup", []byte("# T\n\n"+source))
		html, err := p.HTML(p.Sections[0], "/m/")
		if got := string(html); err != nil || !strings.Contains(got, want) || strings.Contains(got, "<script") {
			t.Errorf("%q gives %s, %v; want %s", source, got, err, want)
		}
	}
}

func TestPartHasItsSubsections(t *testing.T) {
	p := parse("page", []byte("# T\n## A: `b_c`\n```\n# comment\n```\n### D\n## D\n"))
	for anchor, want := range map[string][]string{
		"": {"t", "a-b_c", "d", "d-1"}, "a-b_c": {"a-b_c", "d"}, "d": {"d"}, "d-1": {"d-1"},
	} {
		part, err := p.Part(anchor)
		if err != nil {
			t.Fatal(err)
		}
		if got := part.Anchors(); !slices.Equal(got, want) {
			t.Errorf("%q has %v, want %v", anchor, got, want)
		}
	}
}

// Raw HTML is not rendered, so a placeholder such as <name> outside of code would vanish.
func TestPagesStartWithATitleAndHaveNoRawHTML(t *testing.T) {
	for _, name := range Names() {
		p, err := Open(name)
		if err != nil || !strings.HasPrefix(string(p.source), "# ") {
			t.Fatalf("%s has no title: %v", name, err)
		}
		for _, s := range p.Sections {
			if slices.ContainsFunc(s.blocks, p.hasRawHTML) {
				t.Errorf("%s#%s has raw HTML", name, s.Anchor)
			}
		}
	}
}

func (p *Page) hasRawHTML(n ast.Node) bool {
	if block, is := n.(*ast.HTMLBlock); is {
		return !strings.HasPrefix(block.Value.Str(p.source), "<!--")
	}
	return n.Kind() == ast.KindRawHTML || slices.Contains(mapChildren(n, p.hasRawHTML), true)
}
