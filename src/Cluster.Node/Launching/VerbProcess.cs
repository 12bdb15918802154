using System.Diagnostics;
using System.Text.Json;
using Cluster.Node.Local;
using Cluster.Node.Verbs.Archive;
using Cluster.Server.Api.Verbs;
using Cluster.Server.Users;
using ClusterConnections;

namespace Cluster.Node.Launching;

/// <summary>Starts the verbs that a node's routes run, as clients of that node.</summary>
/// <param name="hasLocalAccess">Verbs find the node's authority by themselves, through <see cref="LocalAccess"/>.</param>
internal sealed class VerbProcess(NodeHost host, bool hasLocalAccess)
{
    private const string TrustVariable = "SSL_CERT_FILE";

    public Process Start(VerbOrder order)
    {
        List<string> options = order.AddressOption is null ? [] : [$"{order.AddressOption}={Address()}"];
        if (order.Archive is not null) options.Add($"--from={ArchiveArguments.OnInput}");
        int end = order.Words.TakeWhile(word => word != "--").Count();
        var start = LocalProcess.OfThisProgram([.. order.Words.Take(end), .. options, .. order.Words.Skip(end)]);

        // The node's own credentials must not stand in for the caller's. A verb without a user would read the node's secret.
        start.Environment.Remove(AdminClient.SecretVariable);
        start.Environment.Remove(NamedCluster.AuthorityVariable);
        start.Environment[AdminClient.UserVariable] = order.Credentials?.User ?? AccessControl.DefaultName;
        start.Environment[AdminClient.PasswordVariable] = order.Credentials?.Password ?? "";
        if (!hasLocalAccess && host.Settings.Authority is { } authority)
            start.Environment.TryAdd(TrustVariable, authority.Certificates);
        var process = Process.Start(start)!;
        try
        {
            using var input = process.StandardInput;
            if (order.Archive is not null) input.Write(JsonSerializer.Serialize(order.Archive, ApiJson.Compact));
        }
        catch (IOException)
        {
            // It has exited already, and its errors say why.
        }

        return process;
    }

    private string Address()
    {
        var settings = host.Settings;
        var (bound, port) = host.BoundResp;
        string name = !SettingsRules.IsAny(bound) ? bound : settings.RespTls ? settings.Remoting.Host : "127.0.0.1";
        return (settings.RespTls ? AdminClient.TlsScheme : "") + HostAndPort.InUrl($"{name}:{port}");
    }
}
