package headrace

import (
	"reflect"
	"strings"
)

type field struct {
	index      []int
	omitsEmpty bool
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
			fields[name] = field{each.Index, strings.Contains(options, "omitempty")}
		}
	}
	return fields
}
