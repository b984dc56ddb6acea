package meta

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// A command has an envelope of four bytes (version, flags, type in big endian) and a body in CBOR. A node that reads
// an unknown version, flag or type stops applying commands. Otherwise its state would differ from that of the other
// nodes.
const (
	commandVersion = 1
	envelopeSize   = 4
)

// A stamp has the fields of every command. They make applying it independent of the clock.
type stamp struct {
	Time  int64  `cbor:"1,keyasint"`           // Unix milliseconds on the node that proposed the command
	Actor string `cbor:"2,keyasint,omitempty"` // account that requested the change
	Grace int64  `cbor:"3,keyasint,omitempty"` // how long newly unreferenced content is kept, in milliseconds
}

func (s stamp) stamped() stamp { return s }

// commandBody is the body of any command.
type commandBody interface{ stamped() stamp }

// ErrCommand is returned if this version of the program does not know the command.
var ErrCommand = errors.New("unknown command, run a newer Skerry")

func encodeCommand(t *commandType, body commandBody) []byte {
	b := []byte{commandVersion, 0}
	b = binary.BigEndian.AppendUint16(b, t.number)
	return append(b, encode(body)...)
}

// splitCommand returns the type and the encoded body of a command. It returns ErrCommand if the type is unknown.
func splitCommand(command []byte) (t *commandType, body []byte, err error) {
	if len(command) < envelopeSize {
		return nil, nil, fmt.Errorf("the command has only %d bytes: %w", len(command), ErrCommand)
	}
	if command[0] != commandVersion || command[1] != 0 {
		return nil, nil, fmt.Errorf("command version %d flags %#x: %w", command[0], command[1], ErrCommand)
	}
	number := int(binary.BigEndian.Uint16(command[2:]))
	known := theCommands().byNumber
	if number >= len(known) || known[number] == nil {
		return nil, nil, fmt.Errorf("apply command type %d: %w", number, ErrCommand)
	}
	return known[number], command[envelopeSize:], nil
}

// A resultCode is the outcome of a command. A refusal is a result too: every node refuses the same commands, and the
// state machine continues.
type resultCode uint8

const (
	resultDone resultCode = iota
	resultNotFound
	resultRepositoryUnknown
	resultName
	resultConflict
	resultMissing
	resultImmutable
	resultNode
	resultLevel
	resultPlace
	resultQuota
)

// A result is returned by applying a command. A successful result without a reply is encoded as zero bytes.
type result struct {
	Code      resultCode       `cbor:"1,keyasint,omitempty"`
	Reply     []byte           `cbor:"2,keyasint,omitempty"` // reply of the command in CBOR
	Missing   [][]byte         `cbor:"3,keyasint,omitempty"`
	Immutable *immutableResult `cbor:"4,keyasint,omitempty"`
	Quota     *quotaResult     `cbor:"5,keyasint,omitempty"`
}

type immutableResult struct {
	Repo string     `cbor:"1,keyasint"`
	Tag  string     `cbor:"2,keyasint"`
	Rule ruleRecord `cbor:"3,keyasint"`
}

type quotaResult struct {
	Quota   string `cbor:"1,keyasint"`
	Limits  string `cbor:"2,keyasint"`
	Used    int64  `cbor:"3,keyasint"`
	Asked   int64  `cbor:"4,keyasint"`
	Allowed int64  `cbor:"5,keyasint"`
	Contact string `cbor:"6,keyasint,omitempty"`
}

// encodeResult encodes the reply or the refusal of a command. It returns all other errors, which must stop the state
// machine.
func encodeResult(reply any, err error) ([]byte, error) {
	var (
		res       result
		missing   *MissingError
		immutable *ImmutableError
		quota     *QuotaError
	)
	switch {
	case errors.Is(err, ErrCorrupt):
		return nil, err
	case errors.As(err, &missing):
		packed, perr := packDigests(missing.Digests)
		if perr != nil {
			return nil, perr
		}
		res = result{Code: resultMissing, Missing: packed}
	case errors.As(err, &immutable):
		res.Code = resultImmutable
		res.Immutable = &immutableResult{string(immutable.Repo), string(immutable.Tag), ruleRecord(immutable.Rule)}
	case errors.As(err, &quota):
		full := quotaResult(*quota)
		res = result{Code: resultQuota, Quota: &full}
	case errors.Is(err, ErrNotFound):
		res.Code = resultNotFound
	case errors.Is(err, ErrRepositoryUnknown):
		res.Code = resultRepositoryUnknown
	case errors.Is(err, ErrName):
		res.Code = resultName
	case errors.Is(err, ErrConflict):
		res.Code = resultConflict
	case errors.Is(err, ErrNode):
		res.Code = resultNode
	case errors.Is(err, ErrLevel):
		res.Code = resultLevel
	case errors.Is(err, ErrPlace):
		res.Code = resultPlace
	case err != nil:
		return nil, err
	case reply == nil:
		return nil, nil
	default:
		res.Reply = encode(reply)
	}
	return encode(res), nil
}

// decodeResult decodes a result into reply. If the command was refused, it returns the original error.
func decodeResult(b []byte, reply any) error {
	var res result
	if len(b) > 0 {
		if err := decode(b, &res); err != nil {
			return err
		}
	}
	switch res.Code {
	case resultDone:
		if reply == nil {
			return nil
		}
		return decode(res.Reply, reply)
	case resultNotFound:
		return ErrNotFound
	case resultRepositoryUnknown:
		return ErrRepositoryUnknown
	case resultName:
		return ErrName
	case resultConflict:
		return ErrConflict
	case resultNode:
		return ErrNode
	case resultLevel:
		return ErrLevel
	case resultPlace:
		return ErrPlace
	case resultMissing:
		return &MissingError{unpackDigests(res.Missing)}
	case resultImmutable:
		if i := res.Immutable; i != nil {
			return &ImmutableError{RepoName(i.Repo), Tag(i.Tag), TagRule(i.Rule)}
		}
	case resultQuota:
		if q := res.Quota; q != nil {
			full := QuotaError(*q)
			return &full
		}
	}
	return fmt.Errorf("result code %d: %w", res.Code, ErrCorrupt)
}
