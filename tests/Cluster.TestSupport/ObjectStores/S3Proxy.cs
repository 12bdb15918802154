using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;

namespace Cluster.TestSupport.ObjectStores;

/// <summary>What the proxy does to a request instead of passing it on.</summary>
internal enum S3Fault
{
    None,

    /// <summary>Answers 500; nothing was done.</summary>
    Error,

    /// <summary>Passes it on, and closes the connection instead of answering.</summary>
    LostAnswer,

    /// <summary>Sends half of the body, then closes the connection.</summary>
    Truncated,

    /// <summary>Returns a wrong checksum for an upload.</summary>
    WrongTag,

    /// <summary>Reports clock skew.</summary>
    WrongClock,

    /// <summary>Reports a full store, as MinIO does.</summary>
    Full,

    /// <summary>Answers as a policy does that forbids the request.</summary>
    Denied,
}

/// <summary>A proxy for a real server that injects faults. Bodies pass unchanged.</summary>
internal sealed class S3Proxy : IDisposable
{
    private readonly HttpListener _listener = new();
    private readonly HttpClient _client;
    private readonly Uri _target;
    private readonly Task _accepting;

    /// <param name="address">Where it listens. Null is loopback.</param>
    public S3Proxy(Uri target, IPAddress? address = null)
    {
        _target = target;
        // MinIO closes a connection after it has refused an upload. Reusing that one would be a fault that no test has asked for.
        _client = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false, PooledConnectionLifetime = TimeSpan.Zero });
        Endpoint = FreeEndpoint(address);

        _listener.Prefixes.Add(Endpoint + "");
        _listener.Start();
        _accepting = AcceptAsync();
    }

    public Uri Endpoint { get; }

    /// <summary>Method and path.</summary>
    public Func<string, string, S3Fault> Fault { get; set; } = static (_, _) => S3Fault.None;

    /// <summary>The access keys that are valid, in place of the server's own. Null passes every request on as it is.</summary>
    public IReadOnlyCollection<string>? AccessKeys { get; set; }

    /// <summary>The rights of a valid key, by access key, method and path.</summary>
    public Func<string, string, string, bool> Permits { get; set; } = static (_, _, _) => true;

    /// <summary>Writes lose their conditions, as on a server that does not know them.</summary>
    public bool IgnoresConditions { get; init; }

    /// <summary>The probe does not listen: a child process that starts meanwhile would keep the port in use.</summary>
    public static Uri FreeEndpoint(IPAddress? address = null)
    {
        using var probe = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        probe.Bind(new IPEndPoint(address ?? IPAddress.Loopback, 0));
        return new Uri($"http://{probe.LocalEndPoint}");
    }

    /// <summary>Completes when one of the <see cref="AccessKeys"/> puts a tail. It replaces <see cref="Permits"/>.</summary>
    public Task NextTailAsync()
    {
        var put = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Permits = (_, method, path) =>
        {
            if (method == "PUT" && path.Contains("/tails/", StringComparison.Ordinal)) put.TrySetResult();
            return true;
        };
        return put.Task;
    }

    public void Dispose()
    {
        // After Stop, Close would bind the port again, and throw if it is in use.
        _listener.Close();
        _accepting.Wait(TimeSpan.FromSeconds(10));
        _client.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            HttpListenerContext context;
            try
            {
                context = await _listener.GetContextAsync();
            }
            catch (Exception error) when (error is HttpListenerException or InvalidOperationException)
            {
                return;
            }

            _ = Task.Run(() => ServeAsync(context));
        }
    }

    private async Task ServeAsync(HttpListenerContext context)
    {
        try
        {
            var request = context.Request;
            var body = new MemoryStream();
            await request.InputStream.CopyToAsync(body);
            var fault = Fault(request.HttpMethod, request.RawUrl!);
            if ((Denial(request) ?? Refusal(fault)) is var (status, code))
            {
                Answer(context, status, code);
                return;
            }

            using var response = await _client.SendAsync(Forward(request, body), HttpCompletionOption.ResponseContentRead);
            await BackAsync(context, response, fault);
        }
        catch (Exception error) when (error is HttpListenerException or IOException or HttpRequestException or ObjectDisposedException)
        {
            context.Response.Abort();
        }
    }

    private (int Status, string Code)? Denial(HttpListenerRequest request)
    {
        string key = Regex.Match(request.Headers["Authorization"] ?? "", "(?<=Credential=)[^/]+").Value;
        if (AccessKeys?.Contains(key) == false) return (403, "InvalidAccessKeyId");
        return Permits(key, request.HttpMethod, request.RawUrl!) ? null : (403, "AccessDenied");
    }

    private static (int Status, string Code)? Refusal(S3Fault fault) => fault switch
    {
        S3Fault.Error => (500, "InternalError"),
        S3Fault.WrongClock => (403, "RequestTimeTooSkewed"),
        S3Fault.Denied => (403, "AccessDenied"),
        S3Fault.Full => (507, "XMinioStorageFull"),
        _ => null,
    };

    private HttpRequestMessage Forward(HttpListenerRequest request, MemoryStream body)
    {
        var forward = new HttpRequestMessage(new HttpMethod(request.HttpMethod), new Uri(_target, request.RawUrl));
        if (request.HasEntityBody || request.HttpMethod is "PUT" or "POST")
            forward.Content = new ByteArrayContent(body.ToArray());
        bool dropsConditions = IgnoresConditions && forward.Content is not null;
        foreach (string name in request.Headers)
        {
            var value = request.Headers[name];
            if (name == "Authorization" && dropsConditions) value = SignWithoutConditions(request);
            if (name == "Authorization" && AccessKeys is not null) value = Regex.Replace(value!, "(?<=Credential=)[^/]+", S3Server.Key);
            if (name is "Content-Length" or "Transfer-Encoding" or "Connection" or "Expect" || (dropsConditions && IsCondition(name)))
                continue;
            if (!forward.Headers.TryAddWithoutValidation(name, value))
                forward.Content?.Headers.TryAddWithoutValidation(name, value);
        }

        forward.Headers.Host = request.Headers["Host"];
        return forward;
    }

    private static bool IsCondition(string header) => header.StartsWith("if-", StringComparison.OrdinalIgnoreCase);

    /// <summary>The client's signature covers the conditions. This one is of version 4 too, with the server's key.</summary>
    private static string SignWithoutConditions(HttpListenerRequest request)
    {
        const string Algorithm = "AWS4-HMAC-SHA256";
        var headers = request.Headers;
        var given = Regex.Match(headers["Authorization"]!, "Credential=[^/]+/(?<scope>[^,]+), ?SignedHeaders=(?<names>[^,]+)").Groups;
        string scope = given["scope"].Value;
        string[] names = [.. given["names"].Value.Split(';').Where(name => !IsCondition(name))];
        string[] url = request.RawUrl!.Split('?');
        var query = url.Skip(1).SelectMany(text => text.Split('&')).Select(pair => pair.Contains('=') ? pair : pair + "=");
        string canonical = string.Join('\n',
        [
            request.HttpMethod, url[0], string.Join('&', query.Order(StringComparer.Ordinal)),
            .. names.Select(name => $"{name}:{headers[name]}"), "", string.Join(';', names), headers["x-amz-content-sha256"],
        ]);
        string digest = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(canonical)));
        byte[] signature = scope.Split('/').Append($"{Algorithm}\n{headers["x-amz-date"]}\n{scope}\n{digest}")
            .Select(Encoding.UTF8.GetBytes).Aggregate(Encoding.UTF8.GetBytes("AWS4" + S3Server.Key), HMACSHA256.HashData);
        return $"{Algorithm} Credential={S3Server.Key}/{scope}, SignedHeaders={string.Join(';', names)}, "
            + $"Signature={Convert.ToHexStringLower(signature)}";
    }

    private static async Task BackAsync(HttpListenerContext context, HttpResponseMessage response, S3Fault fault)
    {
        var content = await response.Content.ReadAsByteArrayAsync();
        if (fault == S3Fault.LostAnswer)
        {
            context.Response.Abort();
            return;
        }

        context.Response.StatusCode = (int)response.StatusCode;
        foreach (var (name, values) in response.Headers.Concat(response.Content.Headers))
        {
            if (name is not ("Content-Length" or "Transfer-Encoding" or "Connection" or "Keep-Alive"))
                context.Response.Headers[name] = fault == S3Fault.WrongTag && name == "ETag"
                    ? "\"00000000000000000000000000000000\""
                    : string.Join(", ", values);
        }

        if (context.Request.HttpMethod == "HEAD")
        {
            context.Response.Headers["Content-Length"] = (response.Content.Headers.ContentLength ?? 0)
                .ToString(CultureInfo.InvariantCulture);
            context.Response.Close();
            return;
        }

        context.Response.ContentLength64 = content.Length;
        if (fault == S3Fault.Truncated && content.Length > 1)
        {
            await context.Response.OutputStream.WriteAsync(content.AsMemory(0, content.Length / 2));
            await context.Response.OutputStream.FlushAsync();
            context.Response.Abort();
            return;
        }

        await context.Response.OutputStream.WriteAsync(content);
        context.Response.Close();
    }

    private static void Answer(HttpListenerContext context, int status, string code)
    {
        var body =
            Encoding.UTF8.GetBytes($"<?xml version=\"1.0\"?><Error><Code>{code}</Code><Message>{code}</Message></Error>");
        context.Response.StatusCode = status;
        context.Response.ContentType = "application/xml";
        context.Response.ContentLength64 = body.Length;
        context.Response.OutputStream.Write(body);
        context.Response.Close();
    }
}
