using System.Text;
using Cluster.Node.Configuration;
using Cluster.Node.SqliteCluster;
using Xunit;

namespace Cluster.Node.Tests.SqliteCluster;

public class HttpPageLogTests
{
    [Theory]
    [InlineData("{\n  \"error\": \"no quorum\"\n}\n", "no quorum")]
    [InlineData("the secret is needed\n", "the secret is needed")]
    [InlineData("", "")]
    public void An_error_reply_becomes_one_plain_line(string body, string line) =>
        Assert.Equal(line, HttpPageLog.ErrorOf(Encoding.UTF8.GetBytes(body)));

    [Theory]
    [InlineData("cluster://localhost/app")]
    [InlineData("cluster://localhost:1")]
    [InlineData("cluster://localhost:1/a/b")]
    public void A_malformed_URL_is_rejected_with_the_expected_form(string url) =>
        Assert.Contains("cluster://HOST:PORT/NAME", Assert.Throws<SettingsException>(() => new HttpPageLog(url)).Message);
}
