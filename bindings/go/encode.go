package headrace

// This file converts Go's values to the JSON of docs/reference/gateway.md#values.

import (
	"bytes"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/big"
	"reflect"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

const maxDepth = 200 // The gateway's limit is lower. This limit ends a circular reference.

type object = map[string]any

// Extension is a MessagePack extension.
type Extension struct {
	Type int8
	Data []byte
}

// encode returns a tree that json.Marshal turns into the gateway's JSON.
func encode(value any) (any, error) { return encodeValue(reflect.ValueOf(value), 0) }

func encodeValue(value reflect.Value, depth int) (any, error) {
	if depth > maxDepth {
		return nil, errors.New("cannot encode a circular or too deeply nested value")
	}
	isIndirect := value.Kind() == reflect.Pointer || value.Kind() == reflect.Interface
	if !value.IsValid() || (isIndirect && value.IsNil()) {
		return nil, nil
	}
	if isIndirect {
		return encodeValue(value.Elem(), depth+1)
	}
	switch known := value.Interface().(type) {
	case time.Time:
		return object{"$time": known.UTC()}, nil
	case Extension:
		return object{"$ext": known.Type, "$bytes": append([]byte{}, known.Data...)}, nil
	case json.Number:
		return encodeJSONNumber(known)
	case big.Int:
		return encodeBigInt(&known)
	case big.Float:
		return encodeBigFloat(&known)
	case big.Rat:
		return encodeExactly(&known, true, &known)
	}
	if hasOwnJSON(value) {
		return encodeOwnJSON(value, depth)
	}
	switch kind := value.Kind(); {
	case kind == reflect.Bool || value.CanInt() || value.CanUint():
		return value.Interface(), nil
	case value.CanFloat():
		return encodeFloat(value.Float(), value.Type().Bits()), nil
	case kind == reflect.String:
		return value.String(), checkText(value.String())
	case kind == reflect.Slice && value.Type().Elem().Kind() == reflect.Uint8:
		return object{"$bytes": append([]byte{}, value.Bytes()...)}, nil
	case kind == reflect.Slice || kind == reflect.Array:
		return encodeList(value, depth)
	case kind == reflect.Map || kind == reflect.Struct:
		return encodeObject(value, depth)
	}
	return nil, fmt.Errorf("cannot encode a value of the type %v", value.Type())
}

func hasOwnJSON(value reflect.Value) bool {
	if value.CanAddr() {
		value = value.Addr()
	}
	switch value.Interface().(type) {
	case json.Marshaler, encoding.TextMarshaler:
		return true
	}
	return false
}

func encodeOwnJSON(value reflect.Value, depth int) (any, error) {
	if value.CanAddr() {
		value = value.Addr()
	}
	text, err := json.Marshal(value.Interface())
	if err != nil {
		return nil, err
	}
	var plain any
	if err := newDecoder(bytes.NewReader(text)).Decode(&plain); err != nil {
		return nil, err
	}
	return encodeValue(reflect.ValueOf(plain), depth+1)
}

func encodeFloat(number float64, bits int) any {
	switch {
	case math.IsNaN(number):
		return object{"$float": "nan"}
	case math.IsInf(number, 1):
		return object{"$float": "inf"}
	case math.IsInf(number, -1):
		return object{"$float": "-inf"}
	}
	text := strconv.FormatFloat(number, 'g', -1, bits)
	if !strings.ContainsAny(text, ".e") {
		text += ".0" // Otherwise the number would arrive as an integer.
	}
	return json.Number(text)
}

// json.Marshal would replace invalid bytes without an error.
func checkText(text string) error {
	if utf8.ValidString(text) {
		return nil
	}
	return errors.New("cannot encode a string that is not UTF-8; send a []byte instead")
}

func encodeList(value reflect.Value, depth int) (any, error) {
	list := make([]any, value.Len())
	for index := range list {
		var err error
		if list[index], err = encodeValue(value.Index(index), depth+1); err != nil {
			return nil, err
		}
	}
	return list, nil
}

func encodeObject(value reflect.Value, depth int) (any, error) {
	members, err := membersOf(value)
	if err != nil {
		return nil, err
	}
	encoded := make(object, len(members))
	for key, member := range members {
		if err := checkText(key); err != nil {
			return nil, err
		}
		if strings.HasPrefix(key, "$") {
			key = "$" + key
		}
		if encoded[key], err = encodeValue(member, depth+1); err != nil {
			return nil, err
		}
	}
	return encoded, nil
}

// membersOf returns the entries of a map, or the fields of a struct.
func membersOf(value reflect.Value) (map[string]reflect.Value, error) {
	members := map[string]reflect.Value{}
	if value.Kind() == reflect.Struct {
		for name, field := range fieldsOf(value.Type()) {
			member, err := value.FieldByIndexErr(field.index) // Fails below a nil pointer.
			if err != nil || (field.omitsEmpty && isEmpty(member)) {
				continue
			}
			if field.isQuoted {
				if member, err = quote(member); err != nil {
					return nil, err
				}
			}
			members[name] = member
		}
		return members, nil
	}
	for entries := value.MapRange(); entries.Next(); {
		key, err := encodeValue(entries.Key(), 0)
		if err != nil {
			return nil, err
		}
		if _, isText := key.(string); !isText && !entries.Key().CanInt() && !entries.Key().CanUint() {
			return nil, fmt.Errorf("cannot encode the keys of %v; use strings", value.Type())
		}
		name, _ := json.Marshal(key) // Unlike fmt, json ignores the method String of an integer.
		if text, isText := key.(string); isText {
			name = []byte(text)
		}
		members[string(name)] = entries.Value()
	}
	return members, nil
}

func isEmpty(value reflect.Value) bool {
	if kind := value.Kind(); kind == reflect.Map || kind == reflect.Slice {
		return value.Len() == 0
	}
	return value.Kind() != reflect.Struct && value.IsZero()
}

// encodeJob returns the JSON of a new job or event. Only the parameters have typed values.
func encodeJob(job NewJob) (json.RawMessage, error) {
	params, err := encode(job.Params)
	if err != nil {
		return nil, err
	}
	fields := object{"topic": job.Topic, "params": params}
	if len(job.Payload) > 0 {
		fields["payload_base64"] = job.Payload
	}
	for name, option := range job.Options {
		switch known := option.(type) {
		case time.Duration:
			option = known.Seconds()
		case NewJob: // The option on_error of a workflow.
			if option, err = encodeJob(known); err != nil {
				return nil, err
			}
		}
		fields[name] = option
	}
	return marshal(fields)
}

// marshal leaves the characters of HTML as they are, because each escape takes six bytes.
func marshal(value any) ([]byte, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return text.Bytes(), err
}
