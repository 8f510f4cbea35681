package headrace

// Headrace stores only 64-bit integers and floats. This file prevents silent rounding.

import (
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"strings"
)

func inexact(number any) error {
	return fmt.Errorf("cannot encode %v: a 64-bit float would change the number; "+
		"send a string instead", number)
}

func encodeBigInt(number *big.Int) (any, error) {
	if number.IsInt64() || number.IsUint64() {
		return json.Number(number.String()), nil
	}
	return nil, fmt.Errorf("cannot encode %v: the limit is 64 bits; send a string instead", number)
}

func encodeBigFloat(number *big.Float) (any, error) {
	if number.IsInf() {
		return encodeFloat(math.Inf(number.Sign()), 64), nil
	}
	text := number.Text('e', -1)
	exact, isValid := new(big.Rat).SetString(text)
	if !isValid {
		return nil, inexact(text)
	}
	return encodeExactly(exact, false, text)
}

func encodeJSONNumber(number json.Number) (any, error) {
	text, err := json.Marshal(number) // Checks the syntax.
	if err != nil {
		return nil, err
	}
	exact, isValid := new(big.Rat).SetString(string(text))
	if !isValid {
		return nil, inexact(number)
	}
	if exact.Sign() == 0 {
		return number, nil // A big.Rat has no negative zero.
	}
	return encodeExactly(exact, !strings.ContainsAny(string(text), ".eE"), number)
}

// encodeExactly returns a 64-bit integer, or a float that prints the same number.
func encodeExactly(number *big.Rat, prefersInteger bool, shown any) (any, error) {
	nearest, _ := number.Float64()
	printed, isFinite := new(big.Rat).SetString(strconv.FormatFloat(nearest, 'e', -1, 64))
	isFloat := isFinite && printed.Cmp(number) == 0
	isInteger := number.IsInt() && (number.Num().IsInt64() || number.Num().IsUint64())
	switch {
	case isInteger && (prefersInteger || !isFloat):
		return encodeBigInt(number.Num())
	case isFloat:
		return encodeFloat(nearest, 64), nil
	}
	return nil, inexact(shown)
}
