package s3

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/test/s3server"
)

const awsConfig = `
[profile salvor]
aws_access_key_id = OWN
aws_secret_access_key = s
region = eu-west-3
[profile role]
role_arn = arn:aws:iam::123456789012:role/backup
source_profile = salvor
[profile empty]
endpoint_url = http://127.0.0.1:1
[profile sso]
sso_start_url = http://127.0.0.1:1
sso_region = eu-west-3
sso_account_id = 1
sso_role_name = r
`

// useLocalAWS replaces the AWS settings with awsConfig and a token service on loopback.
func useLocalAWS(t *testing.T) (file, url string) {
	s3server.IsolateAWS(t)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/pod" {
			fmt.Fprint(w, `{"AccessKeyId": "POD", "SecretAccessKey": "s", "Token": "t", "Expiration": "2100-01-01T00:00:00Z"}`)
			return
		}
		fmt.Fprintf(w, `<%[1]sResponse><%[1]sResult><Credentials><AccessKeyId>%[1]s</AccessKeyId><SecretAccessKey>s</SecretAccessKey>
			<SessionToken>t</SessionToken><Expiration>2100-01-01T00:00:00Z</Expiration></Credentials></%[1]sResult></%[1]sResponse>`, r.FormValue("Action"))
	}))
	t.Cleanup(s.Close)
	file = filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(file, []byte(awsConfig), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOME", t.TempDir())
	t.Setenv("AWS_CONFIG_FILE", file)
	for _, service := range []string{"STS", "SSO", "SSO_OIDC", "SIGNIN"} { // the SDK ignores AWS_ENDPOINT_URL for these
		t.Setenv("AWS_ENDPOINT_URL_"+service, s.URL)
	}
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", s.URL)
	return file, s.URL
}

func TestKeyIsFoundAsInTheAWSCLI(t *testing.T) {
	file, url := useLocalAWS(t)
	const admin = "AWS_ACCESS_KEY_ID=ADMIN AWS_SECRET_ACCESS_KEY=s"
	for name, c := range map[string]struct {
		Options
		env, want string
	}{
		"nothing":         {Options{}, "", "no access key was found"},
		"environment":     {Options{}, admin + " AWS_PROFILE=salvor", "ADMIN from AWS_ACCESS_KEY_ID"},
		"AWS_PROFILE":     {Options{}, "AWS_PROFILE=salvor", "OWN from the AWS profile salvor"},
		"named profile":   {Options{Profile: "salvor"}, admin, "OWN from the AWS profile salvor"},
		"misspelled":      {Options{Profile: "slavor"}, admin, "profile, slavor"},
		"without a key":   {Options{Profile: "empty"}, admin, "empty has no credentials"},
		"not logged in":   {Options{Profile: "sso"}, admin, "SSO"},
		"role":            {Options{Profile: "role"}, admin, "AssumeRole from"},
		"role in a file":  {Options{Profile: "role", CredentialsFile: file}, admin, "AssumeRole from"},
		"IRSA":            {Options{InstanceRole: true}, "AWS_ROLE_ARN=r AWS_WEB_IDENTITY_TOKEN_FILE=" + file, "AssumeRoleWithWebIdentity from"},
		"Pod Identity":    {Options{InstanceRole: true}, "AWS_CONTAINER_CREDENTIALS_FULL_URI=" + url + "/pod", "POD from"},
		"no profile here": {Options{Profile: "laptop", InstanceRole: true}, "AWS_CONTAINER_CREDENTIALS_FULL_URI=" + url + "/pod", "POD from"},
		"instance role":   {Options{InstanceRole: true}, "", "AWS_EC2_METADATA_DISABLED"},
	} {
		t.Run(name, func(t *testing.T) {
			for variable := range strings.FieldsSeq(c.env) {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv(name, value)
			}
			k, err := findKey(t.Context(), c.Options)
			if got := fmt.Sprintf("%s from %s: %v", k.ID, k.Origin, err); !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
	if _, err := AccessKey("", "role"); !strings.Contains(fmt.Sprint(err), "temporary") {
		t.Errorf("got %v, want a refusal to store a role's key", err)
	}
}

func TestSharedFileWithByteOrderMark(t *testing.T) {
	file, _ := useLocalAWS(t)
	file += ".credentials"
	if err := os.WriteFile(file, []byte("\ufeff[default]\naws_access_key_id = OWN\naws_secret_access_key = s\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	if k, err := AccessKey("", ""); err != nil || k.ID != "OWN" {
		t.Errorf("got %q, %v, want OWN", k.ID, err)
	}
}

func TestProfileLocation(t *testing.T) {
	useLocalAWS(t)
	for profile, want := range map[string]string{"salvor": "eu-west-3,", "empty": ",http://127.0.0.1:1", "": ","} {
		if region, endpoint := ProfileLocation("", profile); region+","+endpoint != want {
			t.Errorf("%q: got %s,%s, want %s", profile, region, endpoint, want)
		}
	}
}
