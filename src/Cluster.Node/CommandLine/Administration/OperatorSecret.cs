using System.Net.Http.Headers;
using System.Text;

namespace Cluster.Node.CommandLine;

/// <summary>
/// The shared secret for verbs that use HTTP. It comes from the environment, because every user of the machine can see a command line.
/// </summary>
internal static class OperatorSecret
{
    public const string Variable = "CLUSTER_SECRET";

    public static void ShowTo(HttpClient client)
    {
        if (Environment.GetEnvironmentVariable(Variable) is not { Length: > 0 } secret) return;
        // Basic carries any characters. A bearer token does not.
        string credentials = Convert.ToBase64String(Encoding.UTF8.GetBytes(":" + secret.Trim()));
        client.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Basic", credentials);
    }
}
