using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cluster.Scenarios.Harness;
using Cluster.Scenarios.Life.Plans;

namespace Cluster.Scenarios.Life.Machines;

/// <summary>The cluster as its operator knows it: which servers are members, and how to found it, add one and type a verb.</summary>
internal sealed class Fleet(Site site, Administrator administrator, Outages outages, Founding founding, string program)
{
    public const string ShopPassword = "change-me", FeedPassword = "change-me-too";

    private const int FirstMembers = 3;

    private readonly Queue<NodeMachine> _free = new(site.Servers);
    private readonly ConcurrentQueue<string> _printed = [];
    private ImmutableList<NodeMachine> _members = [];
    private int _turn;

    public bool HasSmallFiles => founding.HasSmallFiles;

    /// <summary>What the nodes and the operator's laptop run.</summary>
    public string Program => program;

    /// <summary>Before the upgrade, and after the way back.</summary>
    public bool RunsLastRelease { get; set; } = founding.IsOnLastRelease;

    /// <summary>The secrets in the files of the founding may no longer admit a node.</summary>
    public bool HasRotatedKeys { get; set; }

    public FileUser FileUser { get; } = new();

    /// <summary>The oldest first.</summary>
    public ImmutableList<NodeMachine> Members => _members;

    /// <summary>The secret in the folder of each node that has been forgotten, as a disk that leaves the house would have it.</summary>
    public ConcurrentQueue<(string Node, string Secret)> RetiredSecrets { get; } = [];

    /// <summary>The keys that rotations have ended since the last check.</summary>
    public ConcurrentQueue<OldKeys> RotatedKeys { get; } = [];

    /// <summary>False while the operator lacks the archive's key. The test has a copy, so that it can check every restore.</summary>
    public bool HasTakenKeys { get; private set; }

    public string ArchiveKey => Path.Combine(site.Keep, "archive.key");

    /// <summary>Ends with three members and the applications' users.</summary>
    public async Task FoundAsync()
    {
        await (founding.IsFromFiles ? FoundFromFilesAsync() : FoundByListenAsync());
        string[] limited = ["~*", "&*", "+@all", "-@admin"];
        string[] stores = ["sqlite:shop", "bucket:shop", "sqlite:orders", "bucket:views", "feed:subscription-*"];
        await OrderAsync(["ACL", "SETUSER", "shop", "on", $">{ShopPassword}", .. limited, .. stores]);
        await OrderAsync(["ACL", "SETUSER", "feed", "on", $">{FeedPassword}", .. limited, "feed:*"]);
        await OrderAsync("CONFIG", "SET", "notify-keyspace-events", "E$");
        await Task.WhenAll(Enumerable.Range(0, FirstMembers - _members.Count).Select(_ => JoinAsync()));
    }

    /// <summary>Moves the folder `keep` off that node.</summary>
    public void TakeKeys(NodeMachine node)
    {
        Directory.Delete(Path.Combine(node.Data, "keep"), recursive: true);
        HasTakenKeys = true;
    }

    /// <param name="server">One with an empty disk. Null takes the machine that has been unused for longest.</param>
    public async Task<NodeMachine> JoinAsync(NodeMachine? server = null)
    {
        lock (_free) server ??= _free.Dequeue();
        await Poll.UntilAsync($"{server.Name} joins", async () =>
        {
            server.Install(Program, [.. await JoinOptionsAsync(server), .. OptionsOf(server)]);
            return await server.TryStartAsync();
        }, Poll.ByProcess);
        Add(server);
        return server;
    }

    /// <summary>Starts an unused machine once with that token. It becomes a member if the code is 0.</summary>
    public async Task<Printed> TryJoinAsync(string token)
    {
        NodeMachine server;
        lock (_free) server = _free.Dequeue();
        server.Install(Program, ["--listen", server.Name, "--join", token, .. OptionsOf(server)]);
        if (await server.TryStartAsync() is not { } failure)
        {
            Add(server);
            return new(0, $"{server.Name} is ready", "");
        }

        server.LoseData();
        Free(server);
        return new(await server.Node!.ExitCodeAsync(), "", failure);
    }

    /// <summary>Its node has joined.</summary>
    public void Add(NodeMachine server) => ImmutableInterlocked.Update(ref _members, members => members.Add(server));

    /// <summary>Its node has ended for good. The caller holds its claim.</summary>
    public void Remove(NodeMachine server)
    {
        ImmutableInterlocked.Update(ref _members, members => members.Remove(server));
        server.LoseData();
    }

    /// <summary>The cluster has forgotten its node, so the machine can be used again.</summary>
    public void Free(NodeMachine server)
    {
        lock (_free) _free.Enqueue(server);
    }

    /// <summary>A member that runs, and if possible one without a fault. Each call takes the next.</summary>
    /// <exception cref="IOException">None runs.</exception>
    public NodeMachine Any()
    {
        var running = _members.FindAll(server => server.Runs);
        if (running.IsEmpty) throw new IOException("no node runs");
        var sound = running.FindAll(server => !outages.IsImpaired(server));
        var choices = sound.IsEmpty ? running : sound;
        return choices[Interlocked.Increment(ref _turn) % choices.Count];
    }

    public Task<Status> StatusAsync() => AskAsync(administrator.StatusAsync);

    public Task<TopologyDocument> TopologyAsync() => AskAsync(administrator.TopologyAsync);

    /// <summary>Types a verb on a member's machine.</summary>
    public async Task<Printed> TryAsync(params string[] verb) => Read(await Any().TypeAsync(verb));

    /// <summary>Repeats the verb until it succeeds, as the manual allows.</summary>
    public Task<Printed> RunAsync(params string[] verb) => RepeatAsync(verb, () => TryAsync(verb));

    /// <summary>Types a verb on the laptop, as the administrator.</summary>
    public async Task<Printed> TryRemotelyAsync(params string[] verb)
    {
        string node = Any().Name;
        var words = verb.Select(word => word.Replace("NODE:", $"{node}:", StringComparison.Ordinal));
        return Read(await site.Laptop.RunAsync(
            [Program, .. words], [("CLUSTER_AT", $"tls://{node}:{Administrator.RespPort}"), .. SignIn("admin", administrator.Password)]));
    }

    /// <summary>Like <see cref="RunAsync"/>, on the laptop. <c>NODE:</c> in an argument becomes the name of a member.</summary>
    public Task<Printed> RunRemotelyAsync(params string[] verb) => RepeatAsync(verb, () => TryRemotelyAsync(verb));

    public (string, string?)[] SignIn(string user, string password) =>
        [("CLUSTER_USER", user), ("CLUSTER_PASSWORD", password), ("SSL_CERT_FILE", site.Authority)];

    /// <summary>Repeats a command until it gets no error.</summary>
    public Task<Reply> OrderAsync(params string[] command) => AskAsync(async node =>
    {
        var reply = await administrator.CallAsync(node, command);
        return reply.Kind == ReplyKind.Error ? throw new IOException($"{string.Join(' ', command)}: {reply}") : reply;
    });

    /// <summary>Repeats a request until it succeeds. Returns the reply's body.</summary>
    public Task<string> PostAsync(string path, string body) => AskAsync(node => administrator.PostAsync(node, path, body));

    /// <summary>The operator has seen it.</summary>
    public Printed Read(Printed printed)
    {
        _printed.Enqueue(printed.Text);
        return printed;
    }

    /// <summary>True if a verb has printed that word to the operator.</summary>
    public bool HasPrinted(string word) => _printed.Any(text => text.Contains(word, StringComparison.Ordinal));

    private static async Task<Printed> RepeatAsync(string[] verb, Func<Task<Printed>> attempt)
    {
        Printed? printed = null;
        await Poll.UntilAsync($"`cluster {string.Join(' ', verb)}` succeeds", async () =>
        {
            printed = await attempt();
            return printed.Code == 0 ? null : $"code {printed.Code}: {printed.Text}";
        }, Poll.ByProcess);
        return printed!;
    }

    /// <summary>Follows docs/operations/production.md.</summary>
    private async Task FoundByListenAsync()
    {
        var first = _free.Dequeue();
        first.Install(Program, ["--listen", first.Name, "--archive", site.Archive, .. OptionsOf(first)]);
        await first.StartAsync();
        _members = [first];
        Directory.CreateDirectory(site.Keep);
        foreach (string file in Directory.GetFiles(Path.Combine(first.Data, "keep")))
            File.Copy(file, Path.Combine(site.Keep, Path.GetFileName(file)));
        if (!founding.LeavesKeys) TakeKeys(first);
    }

    /// <summary>The seed chooses the order of the starts, and the time between them.</summary>
    private async Task FoundFromFilesAsync()
    {
        await SeedFiles.MakeSecretsAsync(site, Program);
        HasTakenKeys = true;
        NodeMachine[] founders = [.. Enumerable.Range(0, FirstMembers).Select(_ => _free.Dequeue())];
        var random = new Random(founding.Seed);
        List<Task> starts = [];
        foreach (var founder in founders.OrderBy(_ => random.Next()))
        {
            founder.Install(Program, [.. SeedFiles.Install(site, founder, seeds: founders), .. OptionsOf(founder)]);
            starts.Add(founder.StartAsync());
            await Hold.ForAsync(TimeSpan.FromSeconds(3 * random.NextDouble()));
        }

        await Task.WhenAll(starts);
        _members = [.. founders];
    }

    /// <summary>Every other machine joins a cluster from files without a token, for as long as the first secrets count.</summary>
    private async Task<string[]> JoinOptionsAsync(NodeMachine server)
    {
        string[] options = founding.IsFromFiles ? SeedFiles.Install(site, server, seeds: _members) : ["--listen", server.Name];
        if (founding.IsFromFiles && !HasRotatedKeys && server.Place % 2 == 1) return options;
        return [.. options, "--join", (await RunAsync("token")).Output.Trim()];
    }

    private async Task<T> AskAsync<T>(Func<NodeMachine, Task<T>> ask)
    {
        T answer = default!;
        await Poll.UntilAsync("a node answers", async () =>
        {
            answer = await ask(Any());
            return null;
        }, Poll.Seldom);
        return answer;
    }

    private IEnumerable<string> OptionsOf(NodeMachine server)
    {
        List<string> settings = [$"sentinel.port={Administrator.SentinelPort}", $"resp.acl-file={FileUser.Install(server)}"];
        if (founding.HasLease) settings.Add("reads=lease");

        // Fewer heartbeats and uploads, which are most of what a cluster under a light load does.
        if (founding.IsCareless) settings.AddRange("election-timeout=2s", "archive.rpo-target=2s");
        if (founding.HasRegions) settings.Add($"region=r{server.Place % 3}");
        if (founding.HasSmallFiles)
            settings.AddRange("segment-bytes=1MiB", "merge.min-bytes=1MiB", "free-bytes-low=0", "free-bytes-high=0");
        return settings.SelectMany(setting => (string[])["-D", $"cluster.{setting}"]);
    }
}
