using System.Text.Json;

namespace Cluster.Scenarios.Clients;

/// <summary>
/// A client in another language. Its script replies to each JSON line with one line. A request has the keys to set, or null to list all
/// keys.
/// </summary>
internal sealed class ScriptedClient(string interpreter, string script, string library, int[] ports) : IClientLibrary
{
    private readonly ChildProcess _process =
        new(interpreter, [Path.Combine(AppContext.BaseDirectory, "Clients", script), library, .. ports.Select(port => $"{port}")]);

    public Task<string[]> SetAsync(string[] keys) => AskAsync(keys);

    public async Task<(long Size, string[] Keys)> ListAsync()
    {
        string[] answer = await AskAsync(null);
        return (long.Parse(answer[0]), answer[1..]);
    }

    public void Dispose() => _process.Dispose();

    private async Task<string[]> AskAsync(string[]? keys) =>
        JsonSerializer.Deserialize<string[]>(await _process.AskAsync(JsonSerializer.Serialize(keys)))!;
}
