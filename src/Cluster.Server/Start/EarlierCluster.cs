using System.Net;
using System.Net.Sockets;
using Cluster.Server.Resources;
using Cluster.Server.Settings;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Server.Start;

/// <summary>
/// A founder's command line also restarts it. After the loss of its disk, that line would found a second cluster. So every founder first
/// looks for signs of the one that it was in (M48).
/// </summary>
internal static class EarlierCluster
{
    private const string HowToJoin = "To rejoin, run `cluster token` on one of its nodes, and add --join TOKEN here";
    private const byte TlsHandshake = 0x16;

    /// <summary>Nodes dial a missing member every second. A dial to a machine that was off must time out first.</summary>
    private static readonly TimeSpan DialWait = TimeSpan.FromSeconds(5), LoopbackDialWait = TimeSpan.FromSeconds(1.5);

    /// <summary>For a founder with new secrets. Any other listens with its ActorSystem, and joins whoever dials it.</summary>
    /// <exception cref="NodeRefusedException">A node dials this address with TLS, or the port cannot be opened.</exception>
    public static async Task RefuseIfDialledAsync(ListenHost host, int remotingPort)
    {
        if (remotingPort == 0) return;
        using var listener = new TcpListener(host.Address, remotingPort);
        try
        {
            listener.Start();
        }
        catch (SocketException e)
        {
            throw new NodeRefusedException($"akka.remote.dot-netty.tcp.port: cannot listen on {host.Name}:{remotingPort}: {e.Message}");
        }

        using var waited = new CancellationTokenSource(IPAddress.IsLoopback(host.Address) ? LoopbackDialWait : DialWait);
        if (await FindDiallerAsync(listener, waited.Token).ConfigureAwait(false) is { } dialler)
            throw new NodeRefusedException(
                $"no cluster is created, because the one at {dialler} expects a member at {host.Name}:{remotingPort}. {HowToJoin}");
    }

    /// <param name="mayJoin">The node could take a token.</param>
    /// <exception cref="NodeRefusedException">Another cluster has archived there.</exception>
    public static async Task RefuseIfArchivedAsync(ArchiveTarget? archive, bool mayJoin)
    {
        if (await OthersAtAsync(archive, own: null).ConfigureAwait(false) is [var other, ..])
            throw new NodeRefusedException(Archived(archive!, other, mayJoin ? $"{HowToJoin}. " : ""));
    }

    /// <summary>For a founder with seed nodes, which may be running that very cluster. Returns why it must only join, or null.</summary>
    /// <exception cref="NodeRefusedException">The archive cannot be read.</exception>
    public static async Task<string?> WhyOnlyJoinAsync(ArchiveTarget? archive)
    {
        try
        {
            return await OthersAtAsync(archive, own: null).ConfigureAwait(false) is [var other, ..]
                ? Archived(archive!, other, "This node joins through its seed nodes, or waits for them. ")
                : null;
        }
        catch (ObjectStoreException e)
        {
            throw new NodeRefusedException($"no cluster is created, because the archive cannot be checked for an earlier one: {e.Message}. "
                + "A node that only joins needs no such check: set cluster.bootstrap-expect = 0");
        }
    }

    /// <summary>
    /// A restored cluster may be a trial, so it goes beside another's archive only on the operator's word. Returns what is missing, or
    /// null.
    /// </summary>
    /// <exception cref="ObjectStoreException">An archiver would fail on that store.</exception>
    public static async Task<string?> WhyNotBesideAsync(ArchiveTarget archive, Guid restored)
    {
        var others = await OthersAtAsync(archive, restored).ConfigureAwait(false);
        if (others is []) return null;
        string ids = archive.Replacing(others);
        return $"{archive.Address.Text} has the archive of cluster {others[0]}. If that is gone for good, add "
            + $"-D {ShellWord.Of($"cluster.archive.replaces={ids}")}, and retention will delete its archive in time. "
            + $"Once other nodes have joined, run `cluster config set archive.url URL archive.replaces {ShellWord.Of(ids)} --restart`. "
            + "For a trial, leave --archive out or give another URL";
    }

    private static string Archived(ArchiveTarget archive, Guid other, string howToJoin) =>
        $"no cluster is created, because {archive.Address.Text} has the archive of cluster {other}. {howToJoin}"
        + "If all its nodes are lost, use `cluster archive restore`. For a new, empty cluster, give the archive another URL";

    /// <summary>It also proves the address and the credentials, before the cluster stores the one and hands out the others.</summary>
    private static async Task<Guid[]> OthersAtAsync(ArchiveTarget? archive, Guid? own)
    {
        if (archive is null) return [];
        var trial = await archive.TryAsync(CancellationToken.None).ConfigureAwait(false);
        await using (trial.ConfigureAwait(false))
            return await archive.StrangersInAsync(trial.Store, own, CancellationToken.None).ConfigureAwait(false);
    }

    /// <summary>A health check or a port scan sends no handshake.</summary>
    private static async Task<IPAddress?> FindDiallerAsync(TcpListener listener, CancellationToken waited)
    {
        List<Task<IPAddress?>> callers = [];
        try
        {
            while (true) callers.Add(GreetingOfAsync(await listener.AcceptSocketAsync(waited).ConfigureAwait(false), waited));
        }
        catch (OperationCanceledException)
        {
            return (await Task.WhenAll(callers).ConfigureAwait(false)).FirstOrDefault(address => address is not null);
        }
    }

    private static async Task<IPAddress?> GreetingOfAsync(Socket caller, CancellationToken waited)
    {
        using (caller)
        {
            try
            {
                var first = new byte[1];
                var address = ((IPEndPoint)caller.RemoteEndPoint!).Address;
                return await caller.ReceiveAsync(first, waited).ConfigureAwait(false) == 1 && first[0] == TlsHandshake ? address : null;
            }
            catch (Exception e) when (e is OperationCanceledException or SocketException)
            {
                return null;
            }
        }
    }
}
