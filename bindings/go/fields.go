package headrace

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
)

type field struct {
	index      []int
	omitsEmpty bool
	isQuoted   bool // The value travels as JSON in a string.
}

// canQuote reports whether the tag option "string" applies to a type, as in the package json.
func canQuote(kind reflect.Type) bool {
	zero := reflect.New(kind).Elem()
	isScalar := zero.CanInt() || zero.CanUint() || zero.CanFloat() ||
		kind.Kind() == reflect.Bool || kind.Kind() == reflect.String
	return isScalar && !hasOwnJSON(zero)
}

func quote(member reflect.Value) (reflect.Value, error) {
	plain := reflect.Indirect(member)
	if !plain.IsValid() {
		return member, nil // A nil pointer stays null.
	}
	if plain.Kind() == reflect.String {
		if err := checkText(plain.String()); err != nil {
			return member, err
		}
	}
	text, err := json.Marshal(plain.Interface())
	return reflect.ValueOf(string(text)), err
}

func unpackQuoted(value any, target reflect.Value) error {
	if text, isText := value.(string); isText {
		return json.Unmarshal([]byte(text), target.Addr().Interface())
	}
	if value == nil {
		return nil
	}
	return fmt.Errorf("cannot unpack %T into a field with the tag option \"string\"; "+
		"send a string, or remove the option", value)
}

// fieldsOf returns a struct's exported fields by their names in JSON. The fields of an embedded
// struct count as fields of the outer struct, unless a tag names the embedded struct.
func fieldsOf(structure reflect.Type) map[string]field {
	fields := map[string]field{}
	var whole []int // The latest field that is not flattened. Its inner fields follow in the list.
	for _, each := range reflect.VisibleFields(structure) {
		if len(each.Index) > len(whole) && reflect.DeepEqual(each.Index[:len(whole)], whole) {
			continue
		}
		tag := each.Tag.Get("json")
		name, options, _ := strings.Cut(tag, ",")
		inner := each.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		if each.Anonymous && name == "" && inner.Kind() == reflect.Struct {
			continue
		}
		whole = each.Index
		if name == "" {
			name = each.Name
		}
		other, isTaken := fields[name]
		if each.IsExported() && tag != "-" && (!isTaken || len(each.Index) < len(other.index)) {
			given := strings.Split(options, ",")
			isQuoted := contains(given, "string") && canQuote(inner)
			fields[name] = field{each.Index, contains(given, "omitempty"), isQuoted}
		}
	}
	return fields
}
