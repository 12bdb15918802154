using Cluster.Feed;

namespace Cluster.Twins.Redis;

/// <summary>A feed of edits. While its slot exists, writes also log what they change, and must behave as before.</summary>
internal sealed class Feed(Run run) : IAsyncDisposable
{
    private readonly FeedClient _client = new(
        run.Name, run.Servers.HttpFrom(0).Split(',').Select(node => new Uri(node)),
        new() { User = Servers.User, Password = Servers.Password, Handler = run.Servers.Http(), TakesEdits = true });

    private bool _isOn;

    public async Task SwitchOnAsync()
    {
        await _client.CreateAsync();
        _isOn = true;
    }

    public async ValueTask DisposeAsync()
    {
        if (_isOn) await _client.DropAsync();
        _client.Dispose();
    }

    public override string ToString() => _isOn ? "with a feed" : "without a feed";
}
