package messages

import (
	"fmt"
	"maps"
	"slices"
	"text/template/parse"
)

// ExtractTemplate returns the formats that a template passes to the function t.
func ExtractTemplate(name, text string) (formats []string, err error) {
	root, trees := parse.New(name), map[string]*parse.Tree{}
	root.Mode = parse.SkipFuncCheck
	if _, err := root.Parse(text, "", "", trees); err != nil {
		return nil, err
	}
	for _, defined := range slices.Sorted(maps.Keys(trees)) {
		for _, c := range commands(trees[defined].Root) {
			if c.Args[0].String() != "t" {
				continue
			}
			var format *parse.StringNode
			if len(c.Args) > 1 {
				format, _ = c.Args[1].(*parse.StringNode)
			}
			if format == nil || len(arguments(format.Text)) != len(c.Args)-2 {
				return nil, fmt.Errorf("%s: {{%s}} needs a constant format, and one argument for each verb", name, c)
			}
			if HasWords(format.Text) {
				formats = append(formats, format.Text)
			}
		}
	}
	return formats, nil
}

// commands returns all commands in and below nodes.
func commands(nodes ...parse.Node) (all []*parse.CommandNode) {
	for _, node := range nodes {
		switch n := node.(type) {
		case *parse.ListNode:
			if n != nil {
				all = append(all, commands(n.Nodes...)...)
			}
		case *parse.PipeNode:
			if n != nil {
				for _, c := range n.Cmds {
					all = append(append(all, c), commands(c.Args...)...)
				}
			}
		case *parse.ActionNode:
			all = append(all, commands(n.Pipe)...)
		case *parse.TemplateNode:
			all = append(all, commands(n.Pipe)...)
		case *parse.IfNode:
			all = append(all, commands(n.Pipe, n.List, n.ElseList)...)
		case *parse.RangeNode:
			all = append(all, commands(n.Pipe, n.List, n.ElseList)...)
		case *parse.WithNode:
			all = append(all, commands(n.Pipe, n.List, n.ElseList)...)
		}
	}
	return all
}
