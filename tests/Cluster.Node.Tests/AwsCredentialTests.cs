using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Cluster.TestSupport;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace Cluster.Node.Tests;

/// <summary>
/// The SDK takes its sources from the process's environment and loads their assemblies by name, so these tests run the program.
/// One server on loopback stands for S3, STS, SSO and SSO OIDC. It is also the proxy, so no request can leave the machine.
/// </summary>
public sealed class AwsCredentialTests : IDisposable
{
    private const string Role = "arn:aws:iam::000000000000:role/backup";

    private readonly TemporaryFolder _home = new();
    private readonly ConcurrentQueue<string> _calls = [];
    private bool _refuses;

    public void Dispose() => _home.Dispose();

    [Theory, Trait("Tier", "2")]
    [InlineData(null, "web identity, S3")]
    [InlineData("web", "web identity, S3")]
    [InlineData("role", "role, S3")]
    [InlineData("sso", "SSO, S3")]
    [InlineData("expired-sso", "refresh, SSO, S3")]
    public async Task Requests_are_signed_with_the_key_of_the_role(string? profile, string calls)
    {
        Assert.Equal((0, ""), await ListAsync(profile));
        Assert.Equal(calls, string.Join(", ", _calls.Distinct()));
    }

    [Theory, Trait("Tier", "2")]
    [InlineData(null)]
    [InlineData("role")]
    [InlineData("sso")]
    public async Task A_refusal_of_the_role_is_reported_with_its_cause(string? profile)
    {
        _refuses = true;
        var (code, errors) = await ListAsync(profile);
        Assert.Contains("no credentials were issued: not trusted", errors);
        Assert.Equal(1, code);
    }

    private void WriteProfiles(bool isExpired)
    {
        Directory.CreateDirectory(Path.Combine(_home.Path, ".aws/sso/cache"));
        _home.File(".aws/credentials", "[user]\naws_access_key_id = USERKEY\naws_secret_access_key = secret\n");
        _home.File(".aws/config", $"""
            [profile web]
            role_arn = {Role}
            web_identity_token_file = {_home.File("token", "pod-token")}
            [profile role]
            role_arn = {Role}
            source_profile = user
            [profile {(isExpired ? "expired-sso" : "sso")}]
            sso_session = company
            sso_account_id = 000000000000
            sso_role_name = backup
            [sso-session company]
            sso_region = us-east-1
            sso_start_url = https://127.0.0.1/start
            """);
        _home.File($".aws/sso/cache/{Convert.ToHexStringLower(SHA1.HashData("company"u8))}.json", $$"""
            {
              "startUrl": "https://127.0.0.1/start", "region": "us-east-1", "accessToken": "{{(isExpired ? "old" : "sso-token")}}",
              "expiresAt": "{{DateTime.UtcNow.AddHours(isExpired ? -1 : 1):s}}Z", "refreshToken": "refresh-token",
              "clientId": "id", "clientSecret": "secret", "registrationExpiresAt": "{{DateTime.UtcNow.AddDays(9):s}}Z"
            }
            """);
    }

    /// <param name="profile">Null: the variables of a Kubernetes service account.</param>
    private async Task<(int Code, string Errors)> ListAsync(string? profile)
    {
        WriteProfiles(profile == "expired-sso");
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var server = await HttpServer.StartAsync(socket.LocalEndPoint!, AnswerAsync, _ => socket);
        string url = $"http://{socket.LocalEndPoint}";
        var start = new ProcessStartInfo(
            BuiltProgram.File, ["sqlite", "ltx", $"s3://bucket/app?endpoint={url}"])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        var variables = start.Environment;
        foreach (string name in variables.Keys.Where(name => !name.StartsWith("DOTNET_", StringComparison.Ordinal)).ToList())
            variables.Remove(name);
        (variables["HOME"], variables["AWS_REGION"]) = (_home.Path, "us-east-1");
        (variables["AWS_EC2_METADATA_DISABLED"], variables["AWS_CSM_ENABLED"]) = ("true", "false");
        (variables["ALL_PROXY"], variables["NO_PROXY"]) = (url, "127.0.0.1");
        foreach (string service in (string[])["", "_S3", "_STS", "_SSO", "_SSO_OIDC"]) variables["AWS_ENDPOINT_URL" + service] = url;
        if (profile is not null) variables["AWS_PROFILE"] = profile;
        else (variables["AWS_ROLE_ARN"], variables["AWS_WEB_IDENTITY_TOKEN_FILE"]) = (Role, Path.Combine(_home.Path, "token"));

        using var process = Process.Start(start)!;
        try
        {
            string errors = await process.StandardError.ReadToEndAsync().WaitAsync(TimeSpan.FromSeconds(90));
            await process.WaitForExitAsync();
            return (process.ExitCode, errors);
        }
        finally
        {
            process.Kill();
        }
    }

    private async Task AnswerAsync(HttpContext context)
    {
        using var body = new StreamReader(context.Request.Body);
        string request = $"{context.Request.Path} {string.Join(' ', context.Request.Headers)} {await body.ReadToEndAsync()}";
        var until = DateTimeOffset.UtcNow.AddHours(1);
        (string Call, string? Reply) answer = request switch
        {
            _ when Has("Action=AssumeRoleWithWebIdentity", "pod-token") => ("web identity", Issue("AssumeRoleWithWebIdentity")),
            _ when Has("Action=AssumeRole", "Credential=USERKEY/") => ("role", Issue("AssumeRole")),
            _ when Has("/token", "refresh-token") => ("refresh", """{"accessToken":"sso-token","expiresIn":3600}"""),
            _ when Has("/federation/credentials", "sso-token") => ("SSO", $$"""
                { "roleCredentials": { "accessKeyId": "ROLEKEY", "secretAccessKey": "secret", "sessionToken": "role-session",
                  "expiration": {{until.ToUnixTimeMilliseconds()}} } }
                """),
            _ when Has("/bucket", "Credential=ROLEKEY/", "role-session") =>
                ("S3", "<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"),
            _ => (request, null),
        };
        _calls.Enqueue(answer.Call);
        string? reply = _refuses ? null : answer.Reply;
        await context.ReplyAsync(reply is null ? 403 : 200, reply ?? (answer.Call == "SSO"
            ? """{"__type":"ForbiddenException","message":"not trusted"}"""
            : "<ErrorResponse><Error><Code>AccessDenied</Code><Message>not trusted</Message></Error></ErrorResponse>"));

        bool Has(params string[] parts) => parts.All(request.Contains);

        string Issue(string action) => $"""
            <{action}Response><{action}Result>
              <AssumedRoleUser><Arn>{Role}</Arn></AssumedRoleUser>
              <Credentials>
                <AccessKeyId>ROLEKEY</AccessKeyId><SecretAccessKey>secret</SecretAccessKey>
                <SessionToken>role-session</SessionToken><Expiration>{until:s}Z</Expiration>
              </Credentials>
            </{action}Result></{action}Response>
            """;
    }
}
