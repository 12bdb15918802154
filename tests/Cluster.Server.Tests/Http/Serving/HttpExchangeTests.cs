using System.Text;
using Cluster.Server.Http.Serving;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace Cluster.Server.Tests.Http.Serving;

public sealed class HttpExchangeTests
{
    [Theory]
    [InlineData(400, "invalid")]
    [InlineData(403, "denied")]
    [InlineData(404, "not-found")]
    [InlineData(409, "conflict")]
    [InlineData(502, "unavailable")]
    [InlineData(503, "unavailable")]
    public async Task An_error_in_JSON_has_a_code(int status, string code)
    {
        using var body = new MemoryStream();
        await new DefaultHttpContext { Response = { Body = body } }.FailAsync(status, "no");
        Assert.Equal($$"""{"error":"no","code":"{{code}}"}""", Encoding.UTF8.GetString(body.ToArray()));
    }
}
