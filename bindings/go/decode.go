package headrace

// This file converts the JSON of docs/reference/gateway.md#values to Go's values.

import (
	"encoding"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/big"
	"reflect"
	"strconv"
	"strings"
	"time"
)

// decodeResult leaves out the metadata of Python's models.
func decodeResult(tree any) (any, error) { return decode(tree, "$corrections") }

// decode converts a tree from newDecoder. The key `without` is left out at any depth.
func decode(tree any, without string) (value any, err error) {
	switch known := tree.(type) {
	case json.Number:
		if signed, err := known.Int64(); err == nil {
			return signed, nil
		}
		if unsigned, err := strconv.ParseUint(string(known), 10, 64); err == nil {
			return unsigned, nil
		}
		return known.Float64()
	case []any:
		for index, item := range known {
			if known[index], err = decode(item, without); err != nil {
				return nil, err
			}
		}
	case object:
		return decodeObject(known, without)
	}
	return tree, nil
}

func decodeObject(tree object, without string) (any, error) {
	if text, found := tree["$time"].(string); found && len(tree) == 1 {
		return time.Parse(time.RFC3339Nano, text)
	}
	if text, found := tree["$float"].(string); found && len(tree) == 1 {
		return strconv.ParseFloat(text, 64)
	}
	text, hasBytes := tree["$bytes"].(string)
	if hasBytes && len(tree) == 1 {
		return base64.StdEncoding.DecodeString(text)
	}
	if number, found := tree["$ext"].(json.Number); found && hasBytes && len(tree) == 2 {
		kind, _ := number.Int64()
		data, err := base64.StdEncoding.DecodeString(text)
		return Extension{int8(kind), data}, err
	}
	return decodeMap(tree, without)
}

func decodeMap(tree object, without string) (object, error) {
	values := make(object, len(tree))
	for key, item := range tree {
		if without != "" && key == without {
			continue
		}
		if strings.HasPrefix(key, "$$") {
			key = key[1:]
		}
		var err error
		if values[key], err = decode(item, without); err != nil {
			return nil, err
		}
	}
	return values, nil
}

// Unpack copies parameters, a result or a checkpoint into the variable that target points to, such
// as a struct. A key matches a field's json tag or name, in any case. Other keys are ignored.
func Unpack(value, target any) error {
	pointer := reflect.ValueOf(target)
	if pointer.Kind() != reflect.Pointer || pointer.IsNil() {
		return fmt.Errorf("cannot unpack into %T: give a pointer", target)
	}
	return unpack(value, pointer.Elem())
}

func unpack(value any, target reflect.Value) error {
	if value == nil {
		return nil
	}
	if reflect.TypeOf(value).AssignableTo(target.Type()) {
		target.Set(reflect.ValueOf(value))
		return nil
	}
	switch pointer := target.Addr().Interface(); pointer.(type) {
	case *big.Float, *big.Rat: // The package json reads these types only from strings.
		return pointer.(encoding.TextUnmarshaler).UnmarshalText([]byte(fmt.Sprint(value)))
	}
	list, isList := value.([]any)
	members, isObject := value.(object)
	number, isFloat := value.(float64)
	_, readsJSON := target.Addr().Interface().(json.Unmarshaler)
	switch kind := target.Kind(); {
	case readsJSON:
	case kind == reflect.Pointer:
		target.Set(reflect.New(target.Type().Elem()))
		return unpack(value, target.Elem())
	case isFloat && target.CanFloat() && !target.OverflowFloat(number):
		target.SetFloat(number)
		return nil
	case isList && kind == reflect.Slice:
		return unpackList(list, target)
	case isObject && kind == reflect.Struct:
		return unpackStruct(members, target)
	case isObject && kind == reflect.Map && target.Type().Key() == reflect.TypeOf(""):
		return unpackMap(members, target)
	}
	// The package json converts all other values, and checks the ranges of numbers.
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, target.Addr().Interface())
}

func unpackList(list []any, target reflect.Value) error {
	target.Set(reflect.MakeSlice(target.Type(), len(list), len(list)))
	for index, item := range list {
		if err := unpack(item, target.Index(index)); err != nil {
			return fmt.Errorf("item %d: %w", index, err)
		}
	}
	return nil
}

func unpackMap(members object, target reflect.Value) error {
	target.Set(reflect.MakeMap(target.Type()))
	for key, member := range members {
		item := reflect.New(target.Type().Elem()).Elem()
		if err := unpack(member, item); err != nil {
			return fmt.Errorf("key %q: %w", key, err)
		}
		target.SetMapIndex(reflect.ValueOf(key), item)
	}
	return nil
}

func unpackStruct(members object, target reflect.Value) error {
	for name, field := range fieldsOf(target.Type()) {
		member, found := members[name]
		for key, other := range members {
			if !found && strings.EqualFold(key, name) {
				member, found = other, true
			}
		}
		if !found {
			continue
		}
		place, err := target.FieldByIndexErr(field.index)
		if err == nil && field.isQuoted {
			err = unpackQuoted(member, place)
		} else if err == nil {
			err = unpack(member, place)
		}
		if err != nil {
			return fmt.Errorf("key %q: %w", name, err)
		}
	}
	return nil
}
