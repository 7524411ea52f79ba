// Command manual is a protoc plugin that writes docs/reference/api.md from the .proto files, comments
// included. `make proto` runs it.
package main

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/compiler/protogen"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/pluginpb"
)

// internal are services that controllers and agents use among themselves.
var internal = []protoreflect.Name{"AgentService"}

//go:embed intro.txt
var intro string

func main() {
	protogen.Options{}.Run(func(plugin *protogen.Plugin) error {
		plugin.SupportedFeatures = uint64(pluginpb.CodeGeneratorResponse_FEATURE_PROTO3_OPTIONAL)
		manual := page{GeneratedFile: plugin.NewGeneratedFile("docs/reference/api.md", "")}
		manual.P(strings.TrimSuffix(intro, "\n"))
		for _, file := range plugin.Files {
			for _, service := range file.Services {
				if !slices.Contains(internal, service.Desc.Name()) {
					manual.service(service)
				}
			}
		}
		manual.P("\n## Messages")
		slices.SortFunc(manual.messages, func(a, b *protogen.Message) int { return strings.Compare(a.GoIdent.GoName, b.GoIdent.GoName) })
		for _, message := range manual.messages {
			manual.message(message)
		}
		return nil
	})
}

// page is what is written, and the messages that something on it names.
type page struct {
	*protogen.GeneratedFile
	messages []*protogen.Message
}

func (p *page) service(s *protogen.Service) {
	p.P("\n## ", s.Desc.Name())
	if text := comment(s.Comments); text != "" {
		p.P("\n", text)
	}
	for _, m := range s.Methods {
		p.call(m)
	}
}

// call describes an RPC with the fields of its request and response in one table.
func (p *page) call(m *protogen.Method) {
	p.P("\n### ", m.Parent.Desc.Name(), "/", m.Desc.Name())
	signature := fmt.Sprintf("%s`%s` → %s`%s`.",
		stream(m.Desc.IsStreamingClient()), m.Input.Desc.Name(), stream(m.Desc.IsStreamingServer()), m.Output.Desc.Name())
	texts := []string{signature, comment(m.Comments), comment(m.Input.Comments), comment(m.Output.Comments)}
	p.P("\n", strings.Join(slices.DeleteFunc(texts, func(text string) bool { return text == "" }), " "))
	if len(m.Input.Fields)+len(m.Output.Fields) > 0 {
		p.P("\n| in | field | type | description |\n| --- | --- | --- | --- |")
		p.fields("| request ", m.Input)
		p.fields("| response ", m.Output)
	}
}

func stream(is bool) string {
	if is {
		return "stream of "
	}
	return ""
}

// link names a message, and has it and all that it holds described.
func (p *page) link(m *protogen.Message) string {
	if ours := m.Desc.ParentFile().Package() == "rowel.v1"; !ours {
		return string(m.Desc.Name())
	}
	if !slices.Contains(p.messages, m) {
		p.messages = append(p.messages, m)
		for _, field := range m.Fields {
			p.kind(field)
		}
	}
	return fmt.Sprintf("[%s](#%s)", m.Desc.Name(), strings.ToLower(string(m.Desc.Name())))
}

func (p *page) message(m *protogen.Message) {
	p.P("\n### ", m.Desc.Name())
	if text := comment(m.Comments); text != "" {
		p.P("\n", text)
	}
	if len(m.Fields) == 0 {
		p.P("\nNo fields.")
		return
	}
	p.P("\n| field | type | description |\n| --- | --- | --- |")
	p.fields("", m)
}

func (p *page) fields(prefix string, m *protogen.Message) {
	for _, field := range m.Fields {
		text := comment(field.Comments)
		if one := field.Oneof; one != nil && !one.Desc.IsSynthetic() {
			text = strings.TrimSpace("one of `" + string(one.Desc.Name()) + "`. " + text)
		}
		p.P(prefix, "| ", field.Desc.JSONName(), " | ", p.kind(field), " | ", text, " |")
	}
}

// kind is the type of a field as a reader of JSON needs it.
func (p *page) kind(f *protogen.Field) string {
	if f.Desc.IsMap() {
		return "map of " + p.kind(f.Message.Fields[1])
	}
	name := f.Desc.Kind().String()
	switch {
	case f.Message != nil:
		name = p.link(f.Message)
	case f.Enum != nil:
		var values []string
		for _, value := range f.Enum.Values {
			values = append(values, string(value.Desc.Name()))
		}
		name = strings.Join(values, ", ")
	}
	if f.Desc.IsList() {
		return "list of " + name
	}
	return name
}

// comment returns what stands before and behind a declaration, as one line of a table.
func comment(c protogen.CommentSet) string {
	words := strings.Fields(string(c.Leading) + " " + string(c.Trailing))
	return strings.ReplaceAll(strings.Join(words, " "), "|", `\|`)
}
