using System.Net;
using System.Text;
using Cluster.Feed;

namespace Cluster.Twins.Redis;

/// <summary>A feed of edits. While its slot exists, writes also log what they change, and must behave as before.</summary>
internal sealed class Feed(Run run) : IAsyncDisposable
{
    private readonly FeedClient _client = new(
        run.Name, run.Servers.HttpFrom(0).Split(',').Select(node => new Uri(node)),
        new() { User = Servers.User, Password = Servers.Password, Handler = run.Servers.Http() });

    private bool _isOn;

    public async Task SwitchOnAsync()
    {
        // The packages and the server of the last release may know no edits.
        using var http = new HttpClient(run.Servers.Http());
        string credentials = Convert.ToBase64String(Encoding.UTF8.GetBytes($"{Servers.User}:{Servers.Password}"));
        http.DefaultRequestHeaders.Authorization = new("Basic", credentials);
        using var reply = await http.PostAsync($"{run.Servers.HttpFrom(0).Split(',')[0]}/api/slots/{run.Name}?kind=edits", content: null);
        if (reply.StatusCode == HttpStatusCode.BadRequest) await _client.CreateAsync();
        else reply.EnsureSuccessStatusCode();
        _isOn = true;
    }

    public async ValueTask DisposeAsync()
    {
        if (_isOn) await _client.DropAsync();
        _client.Dispose();
    }

    public override string ToString() => _isOn ? "with a feed" : "without a feed";
}
