package s3

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go/logging"

	"skerry.dev/skerry/appliance/fips"
	"skerry.dev/skerry/appliance/outbound"
	"skerry.dev/skerry/blobstore/object/backend"
)

const (
	// renewRole is how long before their end the credentials of an Identity are renewed. An address for a client is valid
	// no longer than the credentials that signed it.
	renewRole = signedFor
	// renewOthers is renewRole for all other credentials. Some of them are valid for only 15 minutes.
	renewOthers = 5 * time.Minute
	// loginTimeout limits a request for credentials. All callers share that request, so the SDK ignores their contexts.
	loginTimeout = 30 * time.Second
)

// credentialsOf returns the credentials for a bucket. They are the key, or come from Identity or KeyFile if one is set.
// Otherwise the SDK looks in the environment, in its files, and at the services of containers and machines.
func credentialsOf(ctx context.Context, cfg backend.Settings) (aws.CredentialsProvider, error) {
	if cfg.KeyID != "" {
		return credentialsProvider{credentials.NewStaticCredentialsProvider(cfg.KeyID, cfg.Key, "")}, nil
	}
	role := cfg.Identity
	// The region becomes part of the host that gets the token.
	if role.Name != "" && strings.Trim(cfg.Region, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
		return nil, fmt.Errorf("region %q: a role needs a region of AWS, such as eu-west-1", cfg.Region)
	}
	found, err := config.LoadDefaultConfig(ctx, func(o *config.LoadOptions) error {
		o.Region = cfg.Region
		o.DefaultRegion = "aws-global"
		o.Logger = logging.Nop{}
		o.HTTPClient = awshttp.NewBuildableClient().WithTransportOptions(outbound.Configure).WithTimeout(loginTimeout)
		o.CredentialsCacheOptions = renew(renewOthers)
		if role.Name != "" {
			o.Credentials = aws.AnonymousCredentials{}
		}
		if cfg.KeyFile == "" {
			return nil
		}
		// The file may have either format of the tools of AWS. Its profile takes precedence over the environment.
		o.SharedConfigFiles = []string{cfg.KeyFile}
		o.SharedCredentialsFiles = []string{cfg.KeyFile}
		o.SharedConfigProfile = config.DefaultSharedConfigProfile
		_, err := os.ReadFile(cfg.KeyFile) // the SDK takes a file that it cannot read for an empty one
		return err
	})
	var missing config.SharedConfigProfileNotExistError
	switch {
	case cfg.KeyFile != "" && errors.As(err, &missing):
		return nil, fmt.Errorf("%s has no profile [%s]; if the file has only the secret of a key, set storage-key-id too",
			cfg.KeyFile, missing.Profile)
	case err != nil:
		return nil, fmt.Errorf("find credentials: %w", err)
	case role.Name == "":
		return credentialsProvider{found.Credentials}, nil
	}
	assume := stscreds.NewWebIdentityRoleProvider(
		sts.NewFromConfig(found), role.Name, stscreds.IdentityTokenFile(role.TokenFile),
		func(o *stscreds.WebIdentityRoleOptions) { o.RoleSessionName = "skerry" })
	return credentialsProvider{aws.NewCredentialsCache(assume, renew(renewRole))}, nil
}

func renew(before time.Duration) func(*aws.CredentialsCacheOptions) {
	return func(o *aws.CredentialsCacheOptions) { o.ExpiryWindow = before }
}

// A credentialsProvider marks the errors of a source of credentials, so that they are not taken for answers of S3.
type credentialsProvider struct{ source aws.CredentialsProvider }

// Retrieve implements [aws.CredentialsProvider].
func (p credentialsProvider) Retrieve(ctx context.Context) (aws.Credentials, error) {
	c, err := p.source.Retrieve(ctx)
	if err == nil {
		err = fips.CheckHMACKey("an S3 secret key", len("AWS4"+c.SecretAccessKey)) // the first key of a signature
	}
	if err != nil && ctx.Err() == nil {
		err = credentialsError{err}
	}
	return c, err
}

// A credentialsError is a failure to get credentials. It does not wrap its cause, which may be an answer of another
// service.
type credentialsError struct{ cause error }

// Error implements error.
func (e credentialsError) Error() string {
	_, text := loginStatus(e.cause)
	return text
}

// RetryableError tells the SDK not to try again, because the source has done that.
func (e credentialsError) RetryableError() bool { return false }
