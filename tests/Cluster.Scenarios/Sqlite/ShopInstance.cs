using System.Net.Http.Json;
using Cluster.Scenarios.Harness;

namespace Cluster.Scenarios.Sqlite;

/// <summary>One instance of examples/identity, in a process of its own, and a customer who uses it.</summary>
internal sealed class ShopInstance(Member node, string connectionString) : IDisposable
{
    private const string Password = "Correct-horse-1";

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false })
    {
        BaseAddress = new($"http://127.0.0.1:{Ports.Take()}"),
    };

    private NodeProcess? _process;

    public NodeLog Log { get; } = new($"shop beside {node.Name}");

    public Task StartAsync()
    {
        var tests = new DirectoryInfo(AppContext.BaseDirectory);
        string folder = Path.Combine(tests.Parent!.Parent!.FullName, "identity", tests.Name);
        _process?.Dispose();
        _process = NodeProcess.Start(
            Log, null, Path.Combine(folder, "identity"),
            [$"--Urls={_http.BaseAddress}", $"--ContentRoot={folder}", $"--ConnectionStrings:Shop={connectionString}"],
            ("LOCALAPPDATA", node.Folder + "-shop")); // for the keys of its cookies
        return _process.LinesAsync("the shop listens", lines => lines.Any(line => line.Contains("Application started")));
    }

    public Task KillAsync() => _process!.KillAsync();

    public Task RegisterAsync(string email) => PostAsync("register", new { email, Password });

    public Task LogInAsync(string email) => PostAsync("login?useCookies=true", new { email, Password });

    /// <summary>Orders two of a product, and returns the order's id.</summary>
    public Task<string> OrderAsync(string product) =>
        PostAsync("orders", new[] { new { product, price = 0.1m }, new { product, price = 0.2m } });

    public Task<string> ShowAsync(string order) => _http.GetStringAsync($"orders/{order}");

    public void Dispose()
    {
        _process?.Dispose();
        _http.Dispose();
    }

    private async Task<string> PostAsync(string path, object body)
    {
        using var reply = await _http.PostAsJsonAsync(path, body);
        return await reply.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }
}
