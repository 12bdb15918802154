namespace Cluster.Scenarios.Harness;

/// <summary>What a partition does to packets.</summary>
internal enum CutKind
{
    /// <summary>Packets are dropped without notice.</summary>
    Silent,

    /// <summary>Connections are reset and refused at once.</summary>
    Fast,
}

/// <summary>
/// Hosts on one switch, each in its own network namespace. Hosts can be partitioned in one or both directions. The tests always reach every
/// host through a separate link, which is the only part visible outside the namespaces. The creating process removes everything. If it is
/// killed, the next run does.
/// </summary>
internal sealed class Network : IDisposable
{
    private const string Prefix = "scen";
    private const int Subnets = 1 << 14, ClaimAttempts = 8;
    private static int _count;

    private readonly string _name;
    private readonly int _hosts;
    private string? _cable;
    private string _subnet = "";

    public Network(int hosts)
    {
        RemoveLeftovers();
        int number = Interlocked.Increment(ref _count), process = Environment.ProcessId;
        _name = $"{Prefix}{process}-{number}";
        _hosts = hosts;
        try
        {
            Build();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public Host this[int place] => new(AddressOf(place), NamespaceOf(place));

    /// <summary>The namespace of the bridge `switch`. The host at place N is attached by the device `plugN`.</summary>
    public string Hub => _name + "-hub";

    /// <summary>The address at which the hosts reach this process.</summary>
    public string OwnAddress => $"{_subnet}.254";

    /// <summary>True if a partition was created since the last <see cref="Heal"/>.</summary>
    public bool IsCut { get; private set; }

    /// <summary>The reason why networks cannot be created here, or null.</summary>
    public static string? WhyNot()
    {
        string probe = $"{Prefix}{Environment.ProcessId}-0-probe";
        if (Shell.Try("ip", "netns", "add", probe) is { } failure) return "no network namespaces: " + failure;
        string? why = Shell.Try("ip", "-n", probe, "link", "add", "switch", "type", "bridge")
            ?? Shell.Try("ip", "netns", "exec", probe, "iptables", "-w", "-A", "INPUT", "-s", "10.0.0.1", "-j", "DROP");
        Shell.Try("ip", "netns", "del", probe);
        return why;
    }

    /// <summary>Blocks traffic between the two groups in both directions.</summary>
    public void Cut(CutKind kind, int[] these, int[] those)
    {
        if (kind == CutKind.Silent)
        {
            CutOneWay(these, those);
            CutOneWay(those, these);
            return;
        }

        IsCut = true;
        foreach (int place in these)
            Filter(place, those.Select(other => $"-A OUTPUT -p tcp -d {AddressOf(other)} -j REJECT --reject-with tcp-reset"));
        foreach (int place in those)
            Filter(place, these.Select(other => $"-A OUTPUT -p tcp -d {AddressOf(other)} -j REJECT --reject-with tcp-reset"));
    }

    /// <summary>Drops the senders' packets at the receivers.</summary>
    public void CutOneWay(int[] senders, int[] receivers)
    {
        IsCut = true;
        foreach (int receiver in receivers) Filter(receiver, senders.Select(sender => $"-A INPUT -s {AddressOf(sender)} -j DROP"));
    }

    /// <summary>Limits the host's incoming traffic, in Mbit/s, until <see cref="SpeedUp"/>. Requires <c>tc</c>.</summary>
    public void SlowDown(int place, int megabits) => Tc($"replace dev plug{place} root tbf rate {megabits}mbit burst 256kb latency 100ms");

    public void SpeedUp(int place) => Tc($"del dev plug{place} root");

    public void Heal()
    {
        for (int place = 0; place < _hosts; place++) Filter(place, ["-F"]);
        IsCut = false;
    }

    public void Dispose()
    {
        // Delete the link first, while its name is still ours. Deleting the hub would also remove it.
        if (_cable is not null) Shell.Try("ip", "link", "del", _cable);
        for (int place = 0; place < _hosts; place++) Shell.Try("ip", "netns", "del", NamespaceOf(place));
        Shell.Try("ip", "netns", "del", Hub);
    }

    private string NamespaceOf(int place) => $"{_name}-{place}";

    private string AddressOf(int place) => $"{_subnet}.{place + 1}";

    private void Build()
    {
        Ip($"netns add {Hub}");
        Ip($"-n {Hub} link add switch type bridge");
        Ip($"-n {Hub} link set switch up");
        ClaimSubnet();
        for (int place = 0; place < _hosts; place++)
        {
            string host = NamespaceOf(place);
            Ip($"netns add {host}");
            Ip($"-n {host} link add eth0 type veth peer name plug{place} netns {Hub}");
            Ip($"-n {host} addr add {AddressOf(place)}/24 dev eth0");
            Ip($"-n {host} link set lo up");
            Ip($"-n {host} link set eth0 up");
            Ip($"-n {Hub} link set plug{place} master switch up");
        }

        Ip($"-n {Hub} link set cable master switch up");
        Ip($"addr add {OwnAddress}/24 dev {_cable}");
        Ip($"link set {_cable} up");
    }

    /// <summary>Claims a subnet of 10.64.0.0/10. The link is named after it, so two runs cannot claim the same one.</summary>
    private void ClaimSubnet()
    {
        string? failure = null;
        for (int attempt = 0; attempt < ClaimAttempts; attempt++)
        {
            int place = Random.Shared.Next(Subnets);
            failure = Shell.Try("ip", "link", "add", $"{Prefix}{place}", "type", "veth", "peer", "name", "cable", "netns", Hub);
            if (failure is not null) continue;
            (_cable, _subnet) = ($"{Prefix}{place}", $"10.{64 + (place >> 8)}.{place & 0xFF}");
            return;
        }

        throw new InvalidOperationException(failure);
    }

    private void Filter(int place, IEnumerable<string> rules) =>
        Shell.Run("ip", "netns", "exec", NamespaceOf(place), "sh", "-c", string.Join(" && ", rules.Select(rule => $"iptables -w {rule}")));

    /// <summary>Removes the namespaces of killed test runs. Their links disappear with their hubs.</summary>
    private static void RemoveLeftovers()
    {
        if (!Directory.Exists("/run/netns")) return;
        foreach (string name in Directory.GetFiles("/run/netns", Prefix + "*-*").Select(path => Path.GetFileName(path)!))
        {
            string process = name[Prefix.Length..name.IndexOf('-', StringComparison.Ordinal)];
            if (process.Length > 0 && process.All(char.IsAsciiDigit) && !Directory.Exists("/proc/" + process))
                Shell.Try("ip", "netns", "del", name);
        }
    }

    private void Tc(string arguments) => Shell.Run("ip", ["netns", "exec", Hub, "tc", "qdisc", .. arguments.Split(' ')]);

    private static void Ip(string arguments) => Shell.Run("ip", arguments.Split(' '));
}
